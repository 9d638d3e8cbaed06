{{- $old := include "gofish.imageIsOld" . }}
{{- $http := and (not $old) (.Values.http).port }}
# Gives each pod a name. The nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {gofish/pods: {{ .Release.Name }}} # for a ServiceMonitor
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ .Release.Name }}}
  ports:
    - {name: redis, port: 6379}
    {{- if not (or .Values.spread $old) }}
    - {name: sentinel, port: 26379}
    {{- end }}
    {{- with $http }}
    - {name: http, port: {{ . }}, targetPort: http}
    {{- end }}
---
# Applications connect here. Every ready node serves reads and writes, and calls itself master.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-client
spec:
  selector: {app: {{ .Release.Name }}}
  ports:
    - {name: redis, port: 6379, targetPort: redis} # by name, so that it also fits older pods
    {{- if not (or .Values.spread $old) }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
    {{- with $http }}
    - {name: http, port: {{ . }}, targetPort: http}
    {{- end }}
