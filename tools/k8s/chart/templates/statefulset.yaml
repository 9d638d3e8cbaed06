{{- $name := .Release.Name }}
{{- $size := int .Values.size }}
{{- $secret := .Values.existingSecret | default $name }}
{{- if not (has $size (list 3 5)) }}
  {{- fail "size must be 3 or 5" }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if not (has (printf "--cluster-size=%d" $size) (first .spec.template.spec.containers).args) }}
    {{- fail "the size of a cluster cannot change" }}
  {{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  serviceName: {{ $name }}
  replicas: {{ $size }}
  podManagementPolicy: Parallel # no pod gets ready alone
  minReadySeconds: 5
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {app: {{ $name }}}
      {{- if not .Values.existingSecret }}
      annotations: {checksum/secret: "{{ include "gofish.secret" . | sha256sum }}"}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # An update also stops a pod while another one is down. That pod then goes on serving, until
      # the majority can spare it. Otherwise a stop takes seconds.
      terminationGracePeriodSeconds: 604800
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- if $value }}
      {{ $key }}: {{- toYaml $value | nindent 8 }}
      {{- end }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if .Values.separateMachines }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: {{ $name }}}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels: {app: {{ $name }}}
            {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        # If the profile forbids io_uring, gofish uses epoll.
        seccompProfile: {{- toYaml .Values.seccompProfile | nindent 10 }}
      containers:
        - name: gofish
          image: {{ .Values.image }}
          args:
            - --cluster-size={{ $size }}
            - --peers={{ $name }}-{0..{{ sub $size 1 }}}.{{ $name }}.$(NAMESPACE).svc:6379
            - --cluster-secret-file=/etc/gofish/cluster-secret
            - --dir=/data
            - --balancer-port=6380
            - --sentinel-port=26379
            - --sigterm-keeps-majority=yes
            {{- range $option, $value := .Values.options }}
            - {{ printf "--%s=%v" $option $value | toYaml }}
            {{- end }}
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: GOFISH_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: password}
            - name: GOFISH_SECOND_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: second-password, optional: true}
            - name: GOFISH_SENTINEL_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: sentinel-password, optional: true}
            - name: GOFISH_SENTINEL_SECOND_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: sentinel-second-password, optional: true}
            - name: REDISCLI_AUTH # for gofish-cluster
              value: $(GOFISH_REQUIREPASS)
          ports:
            - {name: node, containerPort: 6379}
            - {name: redis, containerPort: 6380}
            - {name: sentinel, containerPort: 26379}
          resources: {{- toYaml .Values.resources | nindent 12 }}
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
            secretName: {{ $secret }}
            items: [{key: cluster-secret, path: cluster-secret}]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
