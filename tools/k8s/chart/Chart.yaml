apiVersion: v2
name: gofish
description: A replicated go-fish database that fails over by itself, or a cache over any number of pods
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
