image: localhost/gofish:0.2.0
imagePullSecrets: []

# 3 or 5. It cannot change after the installation.
size: 3

# What clients give with AUTH, and what the nodes prove to each other.
# An empty one is generated at the installation, and kept by upgrades.
password: ""
clusterSecret: ""
# It works as well as `password`, while that is being changed: ../README.md has the steps.
secondPassword: ""
# For port 26379. Empty = none, which is what many Sentinel clients expect.
sentinelPassword: ""
sentinelSecondPassword: ""
# Instead of all five: the name of your own Secret, with the keys `password` and `cluster-secret`,
# and optionally `second-password`, `sentinel-password` and `sentinel-second-password`.
existingSecret: ""

# Any options of docs/options.md. Put "yes", "no" and numbers in quotes.
options:
  cores: "1"
  maxmemory: 768mb # about three quarters of the memory limit

resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

storage:
  size: 8Gi
  className: "" # the default class

# true = a pod stays pending rather than share a machine with another one.
separateMachines: false

seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []
