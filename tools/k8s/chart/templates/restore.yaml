{{- if and (.Values.restore).from (.Values.restore).live }}
{{- if eq .Values.restore.from (.Values.backup).to }}
  {{- fail "backup.to must differ from restore.from: the restore could take a backup of the new, empty release" }}
{{- end }}
{{- /* A hook, so that no upgrade runs it again. A pod that fails is replaced, and the next one goes on. */}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-restore
  annotations: {helm.sh/hook: post-install}
spec:
  backoffLimit: 8
  template: {{- include "gofish.backupPod" (dict "Values" .Values "Release" .Release "restore" .Values.restore) | nindent 4 }}
{{- end }}
