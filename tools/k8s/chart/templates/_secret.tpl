{{/* The data of the Secret, as YAML. It is kept in .Values, because its random parts must be the
same for every template that asks. */}}
{{- define "gofish.secret" }}
{{- if not .Values._secret }}
  {{- $old := dict }}
  {{- range $key, $value := (lookup "v1" "Secret" .Release.Namespace .Release.Name).data }}
    {{- $_ := set $old $key (b64dec $value) }}
  {{- end }}
  {{- $new := dict
        "password" (coalesce .Values.password $old.password (randAlphaNum 32) | toString)
        "second-password" (.Values.secondPassword | default "" | toString)
        "sentinel-password" (.Values.sentinelPassword | default "" | toString)
        "sentinel-second-password" (.Values.sentinelSecondPassword | default "" | toString)
        "cluster-secret" (coalesce .Values.clusterSecret (get $old "cluster-secret") (randAlphaNum 32) | toString) }}
  {{- with .Values.secondClusterSecret }}
    {{- $_ := set $new "cluster-second-secret" (toString .) }}
  {{- end }}
  {{- $before := compact (list $old.password (get $old "second-password")) }}
  {{- if and $before (not (has $new.password $before)) (not (has (get $new "second-password") $before)) }}
    {{- fail "the password cannot change in one step: set secondPassword to the new one first" }}
  {{- end }}
  {{- $_ := set .Values "_secret" $new }}
{{- end }}
{{- toYaml .Values._secret }}
{{- end }}
