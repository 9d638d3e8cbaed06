{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
stringData:
  {{- range $key, $value := include "gofish.secret" . | fromYaml }}
  {{ $key }}: {{ $value | quote }}
  {{- end }}
{{- end }}
