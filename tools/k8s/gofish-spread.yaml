# A cache of go-fish that grows with kubectl scale: kubectl apply -f gofish-spread.yaml
# The two values in the Secret are public. Change BOTH in your copy, unless this is only a trial.
# Generated from the chart by tools/k8s/render.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gofish
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: gofish}
---
apiVersion: v1
kind: Secret
metadata:
  name: gofish
stringData:
  cluster-secret: "change-this-secret"
  password: "change-this-password"
  second-password: ""
  sentinel-password: ""
  sentinel-second-password: ""
---
# Gives each pod a name. The nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: gofish
  labels: {gofish/pods: gofish} # for a ServiceMonitor
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: gofish}
  ports:
    - {name: redis, port: 6379}
    - {name: http, port: 8080, targetPort: http}
---
# Applications connect here. Every ready node serves reads and writes, and calls itself master.
apiVersion: v1
kind: Service
metadata:
  name: gofish-client
spec:
  selector: {app: gofish}
  ports:
    - {name: redis, port: 6379, targetPort: redis} # by name, so that it also fits older pods
    - {name: http, port: 8080, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gofish
spec:
  serviceName: gofish
  replicas: 3
  podManagementPolicy: Parallel # no pod gets ready alone
  minReadySeconds: 5
  selector:
    matchLabels: {app: gofish}
  template:
    metadata:
      labels: {app: gofish}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A pod gives its keys away before it ends, and a founder waits until the majority can spare
      # it. A pod that is killed earlier loses its keys.
      terminationGracePeriodSeconds: 604800
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: gofish}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: gofish}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        # If the profile forbids io_uring, gofish uses epoll.
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: gofish
          image: localhost/gofish:0.4.0
          args:
            - --cluster-size=3
            - --peers=gofish-{0..2}.gofish.$(NAMESPACE).svc:6379
            - --cluster-secret-file=/etc/gofish/cluster-secret
            - --dir=/data
            - --http-port=8080
            - --http-hosts=gofish-client gofish-client.$(NAMESPACE) gofish-client.$(NAMESPACE).svc gofish-client.$(NAMESPACE).svc.cluster.local
            - --node-name=$(POD).gofish.$(NAMESPACE).svc
            - --cluster-leaders=spread
            - --cluster-copies=1
            - --cache=768mb
            - --maxmemory-policy=allkeys-hits
            - --sigterm-keeps-majority=yes
            - --cores=1
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: GOFISH_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: gofish, key: password}
            - name: GOFISH_SECOND_PASSWORD
              valueFrom:
                secretKeyRef: {name: gofish, key: second-password, optional: true}
            - name: REDISCLI_AUTH # for gofish-cluster
              value: $(GOFISH_REQUIREPASS)
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 8080}
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 1Gi
          readinessProbe:
            exec: {command: [gofish, ready]}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [gofish, alive]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          lifecycle:
            preStop:
              sleep: {seconds: 3} # until the service sends no new connections here
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/gofish, readOnly: true}
      volumes:
        - name: secret
          secret:
            secretName: gofish
            items: [{key: cluster-secret, path: cluster-secret}]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
