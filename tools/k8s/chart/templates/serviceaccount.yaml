{{- if and (.Values.backup).roleArn (not (.Values.backup).serviceAccountName) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-backup
automountServiceAccountToken: false
{{- end }}
