{{/* The value `form`; or "auto" for a cache, and for an image before release 0.4. Where the tag is
no version, values without `form` tell such an image, as in _image.tpl. */}}
{{- define "gofish.form" }}
{{- $form := .Values.form | default "once" }}
{{- if or (kindIs "bool" .Values.form) (not (has $form (list "once" "never" "auto"))) }}
  {{- fail "form must be once, never or auto" }}
{{- end }}
{{- $version := regexFind `:v?\d+\.\d+[^/:]*$` (.Values.image | splitList "@" | first) }}
{{- $old := regexMatch `^:v?0\.[123](\D|$)` $version }}
{{- if not (or $version (hasKey .Values "form")) }}
  {{- $old = true }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
    {{- $running := first .spec.template.spec.containers }}
    {{- $old = and (eq $running.image $.Values.image) (not (contains "AUTO_FORM" (toJson $running.env))) }}
  {{- end }}
{{- end }}
{{- if or $old (and .Values.spread (eq (int (.Values.copies | default 1)) 1)) }}auto{{ else }}{{ $form }}{{ end }}
{{- end }}

{{/* It asks until the cluster has formed, however long the pods take. */}}
{{- define "gofish.formJob" -}}
{{- $name := .Release.Name }}
{{- $tls := .Values.tls | default dict }}
{{- $needsTls := and $tls.secretName (not $tls.allowPlain) -}}
podFailurePolicy:
  rules:
    - {action: FailJob, onExitCodes: {operator: In, values: [3]}}
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
template:
  metadata:
    labels: {app: {{ $name }}-form}
  spec:
    restartPolicy: Never
    automountServiceAccountToken: false
    enableServiceLinks: false
    terminationGracePeriodSeconds: 1
    {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
    {{- if $value }}
    {{ $key }}: {{- toYaml $value | nindent 6 }}
    {{- end }}
    {{- end }}
    securityContext:
      runAsNonRoot: true
      runAsUser: 10001
      runAsGroup: 10001
      seccompProfile: {type: RuntimeDefault}
    containers:
      - name: form
        image: {{ .Values.image }}
        command:
          - sh
          - -c
          - |
            help=$(gofish-cluster --help) || exit 1
            echo "$help" | grep -q '^  form ' || exit 0 # a release before 0.4 forms by itself
            until gofish-cluster form "$@"; do
              [ $? != 3 ] || exit 3 # there is an earlier database
              sleep 1
            done
          - form
        {{- $args := list "--host" (printf "%s-0.%s" $name $name) }}
        {{- if $needsTls }}
          {{- $args = concat $args (list "--cacert" "/tls/server.crt" "--sni" (printf "%s-client" $name)) }}
          {{- if $tls.verifyClients }}
            {{- $args = concat $args (list "--cert" "/tls/tls.crt" "--key" "/tls/tls.key") }}
          {{- end }}
        {{- end }}
        args: {{ toJson $args }}
        env:
          - name: REDISCLI_AUTH
            valueFrom:
              secretKeyRef: {name: {{ .Values.existingSecret | default $name }}, key: password}
        resources:
          requests:
            cpu: 10m
          limits:
            cpu: 500m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
    {{- if $needsTls }}
        volumeMounts: [{name: tls, mountPath: /tls, readOnly: true}]
    volumes:
      - name: tls
        projected:
          sources:
            - secret: {name: {{ $tls.secretName }}, items: [{key: tls.crt, path: server.crt}]}
            {{- if $tls.verifyClients }}
            - secret: {name: {{ (.Values.backup).tlsSecretName | default $tls.secretName }}}
            {{- end }}
    {{- end }}
{{- end }}
