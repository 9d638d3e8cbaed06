{{/* What the containers that run gofish-backup have in common. It ends within their volumeMounts. */}}
{{- define "gofish.backupContainer" -}}
image: {{ .Values.image }}
{{- with .Values.backup.secretName }}
envFrom: [secretRef: {name: {{ . }}}]
{{- end }}
resources: {{- toYaml .Values.backup.resources | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  {{- if .Values.backup.claimName }}
  - {name: backups, mountPath: /backups}
  {{- end }}
{{- end }}

{{- define "gofish.backupVolume" -}}
{{- with .Values.backup.claimName -}}
- name: backups
  persistentVolumeClaim: {claimName: {{ . }}}
{{- end }}
{{- end }}

{{- define "gofish.backupPod" -}}
{{- $name := .Release.Name }}
{{- $backup := .Values.backup }}
{{- $tls := .Values.tls | default dict -}}
metadata:
  labels: {app: {{ $name }}-backup}
spec:
  restartPolicy: {{ if $backup.archive }}Always{{ else }}Never{{ end }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- if $value }}
  {{ $key }}: {{- toYaml $value | nindent 4 }}
  {{- end }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: backup
      command: [gofish-backup, {{ if $backup.archive }}archive{{ else }}take{{ end }}, {{ quote $backup.to }}]
      {{- $args := list "--host" (printf "%s-client" $name) }}
      {{- with $backup.keepFor }}
        {{- $args = concat $args (list "--keep-for" (toString .)) }}
      {{- end }}
      {{- if $tls.secretName }}
        {{- $args = concat $args (list "--cacert" "/tls/ca.crt" "--sni" (printf "%s-client" $name)) }}
        {{- if $tls.verifyClients }}
          {{- $args = concat $args (list "--cert" "/tls/tls.crt" "--key" "/tls/tls.key") }}
        {{- end }}
      {{- end }}
      args: {{ concat $args ($backup.args | default list) | toStrings | toJson }}
      env:
        - name: REDISCLI_AUTH
          valueFrom:
            secretKeyRef: {name: {{ .Values.existingSecret | default $name }}, key: password}
      {{- include "gofish.backupContainer" . | nindent 6 }}
        {{- if $tls.secretName }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
  volumes:
    {{- include "gofish.backupVolume" . | nindent 4 }}
    {{- with $tls.secretName }}
    - name: tls
      secret:
        secretName: {{ $backup.tlsSecretName | default . }}
        {{- if not $tls.verifyClients }}
        items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
    {{- end }}
{{- end }}
