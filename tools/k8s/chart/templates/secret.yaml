{{- if not .Values.existingSecret }}
{{- $old := lookup "v1" "Secret" .Release.Namespace .Release.Name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
stringData:
  {{- range $key, $given := dict "password" .Values.password "cluster-secret" .Values.clusterSecret }}
  {{ $key }}: {{ coalesce $given (dig "data" $key "" $old | b64dec) (randAlphaNum 32) | quote }}
  {{- end }}
{{- end }}
