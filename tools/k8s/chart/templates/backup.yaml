{{- if (.Values.backup).to }}
{{- $backup := .Values.backup }}
{{- if not (ternary $backup.secretName (and (hasPrefix "/backups" $backup.to) $backup.claimName) (hasPrefix "s3://" $backup.to)) }}
  {{- fail "backup.to must be s3://... with backup.secretName, or /backups with backup.claimName" }}
{{- end }}
{{- if $backup.archive }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-backup
spec:
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: {{ .Release.Name }}-backup}
  template: {{- include "gofish.backupPod" . | nindent 4 }}
{{- else }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
spec:
  schedule: {{ required "backup.schedule is empty" $backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template: {{- include "gofish.backupPod" . | nindent 8 }}
{{- end }}
{{- end }}
