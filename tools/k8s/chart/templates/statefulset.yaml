{{- $name := .Release.Name }}
{{- $size := int .Values.size }}
{{- $secret := .Values.existingSecret | default $name }}
{{- $tls := .Values.tls | default dict }}
{{- $old := include "gofish.imageIsOld" . }}
{{- $http := and (not $old) (.Values.http).port }}
{{- if not (has $size (list 3 5)) }}
  {{- fail "size must be 3 or 5" }}
{{- end }}
{{- $spread := .Values.spread }}
{{- if not (kindIs "bool" $spread | or (kindIs "invalid" $spread)) }}
  {{- fail "spread must be true or false" }}
{{- end }}
{{- $copies := int (.Values.copies | default 1) }}
{{- if not (has $copies (list 1 3 5)) | or (and (gt $copies 1) (not $spread)) }}
  {{- fail "copies needs spread, and must be 1, 3 or 5" }}
{{- end }}
{{- $cache := and $spread (eq $copies 1) }}
{{- if and $cache (.Values.backup).to }}
  {{- fail "a cache has no log to back up" }}
{{- end }}
{{- /* Without restore.live, restored data founds a cluster with one leader, which CLUSTER SPREAD converts. */}}
{{- $founds := and (.Values.restore).from (not (.Values.restore).live) }}
{{- $converts := and $spread $founds }}
{{- if and $converts (ne $copies $size) }}
  {{- fail "restore.from with spread needs copies equal to size, or restore.live" }}
{{- end }}
{{- $policy := .Values.cachePolicy }}
{{- $isBefore3 := regexMatch `:v?0\.[12]([^0-9/:][^/:]*)?$` (.Values.image | splitList "@" | first) }}
{{- $knowsCache := not (regexMatch `:v?0\.[123]([^0-9/:][^/:]*)?$` (.Values.image | splitList "@" | first)) }}
{{- $options := .Values.options | default dict }}
{{- if or $isBefore3 (hasKey $options "maxmemory-policy") }}
  {{- $policy = "" }}
{{- end }}
{{- $cold := .Values.cold | default dict }}
{{- with $cold.size }}
  {{- if not (regexMatch "^[1-9][0-9]*[MGT]i$" (toString .)) }}
    {{- fail "cold.size must be a whole number of Mi, Gi or Ti" }}
  {{- end }}
  {{- if $isBefore3 }}
    {{- fail "cold.size needs release 0.3: set a newer image" }}
  {{- end }}
{{- end }}
{{- $least := max $size $copies }}
{{- $replicas := $least }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $args := (first .spec.template.spec.containers).args }}
  {{- if not (has (printf "--cluster-size=%d" $size) $args) }}
    {{- fail "the size of a cluster cannot change" }}
  {{- end }}
  {{- if not (contains "--maxmemory-policy=" (join " " $args)) }}
    {{- $policy = "" }}
  {{- end }}
  {{- if and (eq (first .spec.template.spec.containers).image $.Values.image) (not (contains "--cache=" (join " " $args))) }}
    {{- $knowsCache = false }}
  {{- end }}
  {{- $wasSpread := has "--cluster-leaders=spread" $args }}
  {{- if and $converts $wasSpread }}
    {{- fail "restore.from needs a new release" }}
  {{- end }}
  {{- if eq (or $wasSpread (hasKey (.metadata.annotations | default dict) "gofish/converts")) (not $spread) }}
    {{- fail "spread cannot change: install another release" }}
  {{- end }}
  {{- if $spread }}
    {{- if not (has (printf "--cluster-copies=%d" $copies) $args) }}
      {{- fail "copies cannot change: install another release" }}
    {{- end }}
    {{- $replicas = max $least .spec.replicas }}
  {{- end }}
{{- end }}
{{- with .Values.replicas }}
  {{- if or (not $spread) (lt (int .) $least) }}
    {{- fail "replicas needs spread, and must be at least size and copies" }}
  {{- end }}
  {{- $replicas = int . }}
{{- end }}
{{- /* --cache would give a policy to a cache that has none, and a size to one without a limit. */}}
{{- $cacheSize := and $cache $knowsCache (or $policy (hasKey $options "maxmemory-policy")) (ne (toString $options.maxmemory) "0") $options.maxmemory }}
{{- if $cacheSize }}
  {{- $options = omit $options "maxmemory" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- if $converts }}
  annotations: {gofish/converts: "true"}
  {{- end }}
spec:
  serviceName: {{ $name }}
  replicas: {{ if $converts }}{{ $size }}{{ else }}{{ $replicas }}{{ end }}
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
      {{- if $cache }}
      # A pod gives its keys away before it ends, and a founder waits until the majority can spare
      # it. A pod that is killed earlier loses its keys.
      {{- else if $spread }}
      # A pod waits until its partitions can spare it. Pods that stop together first give their
      # copies to the others.
      {{- else }}
      # An update also stops a pod while another one is down. That pod then goes on serving, until
      # the majority can spare it. Otherwise a stop takes seconds.
      {{- end }}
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
      {{- if $founds }}
      {{- include "gofish.backupAccount" . | nindent 6 }}
      initContainers:
        - name: restore # the first pod founds the cluster with this data
          command:
            - sh
            - -c
            - '[ "$POD" != {{ $name }}-0 ] || [ -e /data/gofish ] || exec gofish-backup restore "$@"'
            - restore
          args:
            - {{ quote .Values.restore.from }}
            - /data
            {{- with .Values.restore.time }}
            - --time
            - {{ quote . }}
            {{- end }}
            {{- if not .Values.restore.withSettings }}
            - --without-settings
            {{- end }}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- include "gofish.backupEnv" . | nindent 12 }}
          {{- include "gofish.backupContainer" . | nindent 10 }}
            - {name: data, mountPath: /data}
      {{- end }}
      containers:
        - name: gofish
          image: {{ .Values.image }}
          args:
            - --cluster-size={{ $size }}
            - --peers={{ $name }}-{0..{{ sub $size 1 }}}.{{ $name }}.$(NAMESPACE).svc:6379
            - --cluster-secret-file=/etc/gofish/cluster-secret
            {{- if .Values.secondClusterSecret }}
            - --cluster-second-secret-file=/etc/gofish/cluster-second-secret
            {{- end }}
            - --dir=/data
            {{- with $cold.size }}
            {{- $megabytes := mul (regexFind "[0-9]+" .) (get (dict "Mi" 1 "Gi" 1024 "Ti" 1048576) (trunc -2 .)) }}
            - --cold-dir=/cold
            - --cold-size={{ div (mul $megabytes 9) 10 }}mb
            {{- end }}
            {{- with $http }}
            - --http-port={{ . }}
            {{- $client := printf "%s-client.$(NAMESPACE)" $name }}
            - --http-hosts={{ $name }}-client {{ $client }} {{ $client }}.svc {{ $client }}.svc.cluster.local
            {{- end }}
            {{- if $spread }}
            - --node-name=$(POD).{{ $name }}.$(NAMESPACE).svc
            {{- if not $converts }}
            - --cluster-leaders=spread
            {{- end }}
            - --cluster-copies={{ $copies }}
            {{- if $cache }}
            {{- if $cacheSize }}
            - --cache={{ $cacheSize }}
            {{- else }}
            - --durability=none
            {{- end }}
            {{- with $policy }}
            - --maxmemory-policy={{ . }}
            {{- end }}
            {{- else }}
            - --cluster-zone=$(ZONE)
            {{- end }}
            {{- else if not $old }}
            - --balancer-port=6380
            - --sentinel-port=26379
            {{- end }}
            {{- if not $old }}
            - --sigterm-keeps-majority=yes
            {{- end }}
            {{- if $tls.secretName }}
            {{- if $tls.allowPlain }}
            - --tls-port=6390
            {{- else }}
            - --port=0
            - --tls-port=6379
            {{- end }}
            - --tls-cert-file=/tls/tls.crt
            - --tls-key-file=/tls/tls.key
            {{- if $tls.verifyClients }}
            - --tls-ca-cert-file=/tls/ca.crt
            {{- else }}
            - --tls-auth-clients=no
            {{- end }}
            {{- end }}
            {{- range $option, $value := $options }}
            - {{ printf "--%s=%v" $option $value | toYaml }}
            {{- end }}
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            {{- if $spread }}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- end }}
            {{- if gt $copies 1 }}
            - name: ZONE # empty, unless Kubernetes copies this label from the machine
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            {{- end }}
            {{- with .Values.holdVersion }}
            - name: GOFISH_CLUSTER_HOLD_VERSION # release 0.3 ignores it, but would refuse the flag
              value: {{ quote . }}
            {{- end }}
            {{- if ne (include "gofish.form" .) "auto" }}
            - name: GOFISH_CLUSTER_AUTO_FORM # no flag, because older releases pass over a variable
              value: "no"
            {{- end }}
            - name: GOFISH_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: password}
            {{- if not $old }}
            - name: GOFISH_SECOND_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: second-password, optional: true}
            {{- end }}
            {{- if not (or $spread $old) }}
            - name: GOFISH_SENTINEL_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: sentinel-password, optional: true}
            - name: GOFISH_SENTINEL_SECOND_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ $secret }}, key: sentinel-second-password, optional: true}
            {{- end }}
            - name: REDISCLI_AUTH # for gofish-cluster
              value: $(GOFISH_REQUIREPASS)
          ports:
            {{- if or $spread $old }}
            - {name: redis, containerPort: 6379}
            {{- else }}
            - {name: node, containerPort: 6379}
            - {name: redis, containerPort: 6380}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
            {{- with $http }}
            - {name: http, containerPort: {{ . }}}
            {{- end }}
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
            {{- if $cold.size }}
            - {name: cold, mountPath: /cold}
            {{- end }}
            {{- if $tls.secretName }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        {{- if $founds }}
        {{- include "gofish.backupVolume" . | nindent 8 }}
        {{- end }}
        {{- with $cold.size }}
        - name: cold
          {{- if $cold.emptyDir }}
          emptyDir: {sizeLimit: {{ . }}}
          {{- else }}
          ephemeral:
            volumeClaimTemplate:
              spec:
                accessModes: [ReadWriteOnce]
                {{- with $cold.className }}
                storageClassName: {{ . }}
                {{- end }}
                resources:
                  requests: {storage: {{ . }}}
          {{- end }}
        {{- end }}
        {{- with $tls.secretName }}
        - name: tls
          secret: {secretName: {{ . }}}
        {{- end }}
        - name: secret
          secret:
            secretName: {{ $secret }}
            items: [{key: cluster-secret, path: cluster-secret}
              {{- if .Values.secondClusterSecret }}, {key: cluster-second-secret, path: cluster-second-secret}{{ end }}]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | default (ternary "8Gi" "1Gi" (not $cache)) }}}
