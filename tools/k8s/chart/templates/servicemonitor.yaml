{{- $name := .Release.Name }}
{{- $monitor := .Values.serviceMonitor | default dict }}
{{- if $monitor.enabled }}
{{- if not (.Values.http).port }}
  {{- fail "serviceMonitor needs http.port" }}
{{- end }}
{{- $job := dict "targetLabel" "job" "replacement" (printf "gofish/%s/%s" .Release.Namespace $name) }}
{{- $pod := dict "targetLabel" "instance" "sourceLabels" (list "__meta_kubernetes_pod_name") }}
{{- $endpoint := dict "port" "http" "relabelings" (list $job $pod) }}
{{- with (.Values.tls).secretName }}
  {{- $ca := dict "secret" (dict "name" . "key" "ca.crt") }}
  {{- $_ := set $endpoint "scheme" "https" }}
  {{- $_ := set $endpoint "tlsConfig" (dict "ca" $ca "serverName" (printf "%s-client" $name)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- with $monitor.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels: {gofish/pods: {{ $name }}}
  endpoints: {{- mergeOverwrite $endpoint ($monitor.endpoint | default dict) | list | toYaml | nindent 4 }}
{{- end }}
