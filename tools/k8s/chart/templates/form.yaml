{{- /* The finished Job is the record, outside all volumes, that the database has formed.
- It is no hook: `--wait` would never get to it, and Argo CD runs hooks at every sync.
- An upgrade repeats a finished Job unchanged, so that no rollback creates it again.
- An upgrade replaces an unfinished one, which may have a wrong image. A Job cannot change, so its
  name has a digest of its spec. */}}
{{- $form := include "gofish.form" . }}
{{- $isDue := .Release.IsInstall }}
{{- $spec := "" }}
{{- if not .Release.IsInstall }}
  {{- range $job := (lookup "batch/v1" "Job" .Release.Namespace "").items }}
    {{- if eq (dig "metadata" "labels" "gofish/forms" "" $job) $.Release.Name }}
      {{- $isDue = true }}
      {{- range ($job.status).conditions }}
        {{- if and (has .type (list "Complete" "Failed")) (eq .status "True") }}
          {{- $spec = get $job.metadata.annotations "gofish/spec" | b64dec }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and $isDue (not $spec) (eq $form "once") }}
  {{- $spec = include "gofish.formJob" . }}
{{- end }}
{{- with $spec }}
# Forms the database. It runs again if it is created again, so do not apply it a second time.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ trunc 49 $.Release.Name }}-form-{{ sha256sum . | trunc 8 }}
  labels: {gofish/forms: {{ quote $.Release.Name }}}
  annotations: {gofish/spec: {{ b64enc . }}}
spec: {{- . | nindent 2 }}
{{- end }}
