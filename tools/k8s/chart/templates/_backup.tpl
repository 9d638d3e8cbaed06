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
  {{- if .Values.backup.roleArn }}
  - {name: identity, mountPath: /identity, readOnly: true}
  {{- end }}
{{- end }}

{{- define "gofish.backupEnv" -}}
{{- with .Values.backup.roleArn }}
- {name: AWS_ROLE_ARN, value: {{ quote . }}}
- {name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /identity/token}
{{- end }}
{{- range $name, $value := .Values.backup.env }}
- {name: {{ $name }}, value: {{ quote $value }}}
{{- end }}
{{- end }}

{{/* Kubernetes fills each of the two fields from the other, so only both together can be removed. */}}
{{- define "gofish.backupAccount" -}}
{{- with or .Values.backup.serviceAccountName (and .Values.backup.roleArn (printf "%s-backup" .Release.Name)) -}}
serviceAccountName: {{ . }}
serviceAccount: {{ . }}
{{- end }}
{{- end }}

{{- define "gofish.backupVolume" -}}
{{- with .Values.backup.claimName -}}
- name: backups
  persistentVolumeClaim: {claimName: {{ . }}}
{{- end }}
{{- if .Values.backup.roleArn }}
- name: identity
  projected:
    sources:
      - serviceAccountToken: {path: token, audience: {{ .Values.backup.audience | default "sts.amazonaws.com" | quote }}}
{{- end }}
{{- end }}

{{/* With `.restore` beside `.Values` and `.Release`, it restores that. */}}
{{- define "gofish.backupPod" -}}
{{- $name := .Release.Name }}
{{- $backup := .Values.backup }}
{{- $tls := .Values.tls | default dict -}}
metadata:
  labels: {app: {{ $name }}-backup}
spec:
  restartPolicy: {{ if and $backup.archive (not .restore) }}Always{{ else }}Never{{ end }}
  {{- include "gofish.backupAccount" . | nindent 2 }}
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
      {{- $args := list "--host" (printf "%s-client" $name) }}
      {{- if .restore }}
      command: [gofish-backup, restore, {{ quote .restore.from }}]
        {{- with .restore.time }}
          {{- $args = concat $args (list "--time" (toString .)) }}
        {{- end }}
        {{- if not .restore.withSettings }}
          {{- $args = append $args "--without-settings" }}
        {{- end }}
      {{- else }}
      command: [gofish-backup, {{ if $backup.archive }}archive{{ else }}take{{ end }}, {{ quote $backup.to }}]
        {{- with $backup.keepFor }}
          {{- $args = concat $args (list "--keep-for" (toString .)) }}
        {{- end }}
      {{- end }}
      {{- if $tls.secretName }}
        {{- $args = concat $args (list "--cacert" "/tls/ca.crt" "--sni" (printf "%s-client" $name)) }}
        {{- if $tls.verifyClients }}
          {{- $args = concat $args (list "--cert" "/tls/tls.crt" "--key" "/tls/tls.key") }}
        {{- end }}
      {{- end }}
      args: {{ concat $args ((.restore | default $backup).args | default list) | toStrings | toJson }}
      env:
        - name: REDISCLI_AUTH
          valueFrom:
            secretKeyRef: {name: {{ .Values.existingSecret | default $name }}, key: password}
        {{- include "gofish.backupEnv" . | nindent 8 }}
      {{- include "gofish.backupContainer" . | nindent 6 }}
        {{- if $tls.secretName }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
        {{- if .restore }}
        - {name: scratch, mountPath: /tmp}
        {{- end }}
  volumes:
    {{- if .restore }}
    - {name: scratch, emptyDir: {}}
    {{- end }}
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
