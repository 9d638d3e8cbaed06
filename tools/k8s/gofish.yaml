# Three nodes of go-fish: kubectl apply -f gofish.yaml
# The two values of the Secret are public. Change BOTH in your copy, unless this is only a trial.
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
---
# Gives each pod a name. The nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: gofish
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: gofish}
  ports: [{name: redis, port: 6379}]
---
# Applications connect here. Every ready node serves reads and writes.
apiVersion: v1
kind: Service
metadata:
  name: gofish-client
spec:
  selector: {app: gofish}
  ports: [{name: redis, port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gofish
spec:
  serviceName: gofish
  replicas: 3
  podManagementPolicy: Parallel # no pod gets ready alone; updates still go one by one
  minReadySeconds: 5
  selector:
    matchLabels: {app: gofish}
  template:
    metadata:
      labels: {app: gofish}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30 # for preStop, the hand-over and the last sync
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
          image: localhost/gofish:0.2.0
          args:
            - --cluster-size=3
            - --peers=gofish-{0..2}.gofish.$(NAMESPACE).svc:6379
            - --cluster-secret-file=/etc/gofish/cluster-secret
            - --dir=/data
            - --cores=1
            - --maxmemory=768mb
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: GOFISH_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: gofish, key: password}
            - name: REDISCLI_AUTH # for gofish-cluster
              value: $(GOFISH_REQUIREPASS)
          ports: [{name: redis, containerPort: 6379}]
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
          requests: {storage: 8Gi}
