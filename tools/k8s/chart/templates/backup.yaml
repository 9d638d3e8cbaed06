{{- if (.Values.backup).to }}
{{- $backup := .Values.backup }}
{{- if not (ternary (or $backup.secretName $backup.roleArn $backup.serviceAccountName) (and (hasPrefix "/backups" $backup.to) $backup.claimName) (hasPrefix "s3://" $backup.to)) }}
  {{- fail "backup.to must be s3://... with backup.secretName, roleArn or serviceAccountName, or /backups with backup.claimName" }}
{{- end }}
{{- if and (get (.Values.options | default dict) "cluster-copied-from") (not $backup.ofCopy) }}
  {{- fail "a copy would put its backups among the original's, and remove those: empty backup.to, or name a new place and set backup.ofCopy=true" }}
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
  schedule: {{ dig "schedule" "0 3 * * *" $backup | required "backup.schedule is empty" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template: {{- include "gofish.backupPod" . | nindent 8 }}
{{- end }}
{{- end }}
