{{/* "true" if the image is of release 0.1, which lacks most of today's flags and ports.
`--reuse-values` keeps such an image. Where the tag is no version, values without `spread` tell it,
unless the image changes now, or already runs with the newer flags. */}}
{{- define "gofish.imageIsOld" }}
{{- $version := regexFind `:v?\d+\.\d+[^/:]*$` (.Values.image | splitList "@" | first) }}
{{- $old := regexMatch `^:v?0\.1(\D|$)` $version }}
{{- if not (or $version (hasKey .Values "spread")) }}
  {{- $old = true }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
    {{- $running := first .spec.template.spec.containers }}
    {{- $old = and (eq $running.image $.Values.image) (not (has "--sigterm-keeps-majority=yes" $running.args)) }}
  {{- end }}
{{- end }}
{{- if $old }}
  {{- with .Values }}
    {{- if or .spread .secondPassword .sentinelPassword .secondClusterSecret (.tls).secretName (.backup).to (.restore).from (.serviceMonitor).enabled }}
      {{- fail "these values need release 0.2 or later: set a newer image" }}
    {{- end }}
  {{- end }}
  {{- "true" }}
{{- end }}
{{- end }}
