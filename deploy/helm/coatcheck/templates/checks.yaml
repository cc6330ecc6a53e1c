{{- /* Rules that involve several values. values.schema.json has the others. */}}
{{- $v := .Values }}
{{- $name := include "coatcheck.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,43}[a-z0-9])?$" $name) }}
{{- fail (printf "the name %q must start with a letter and have at most 45 characters from a-z 0-9 -: set fullnameOverride" $name) }}
{{- end }}
{{- if and (ne (int $v.replicas) 1) (lt (int $v.replicas) (int $v.replicationFactor)) }}
{{- fail (printf "replicas must be 1, or at least replicationFactor (%v)" $v.replicationFactor) }}
{{- end }}
{{- if and $v.tls.existingSecret $v.tls.certManager.issuerRef }}
{{- fail "set tls.existingSecret or tls.certManager.issuerRef, not both" }}
{{- end }}
{{- if and (include "coatcheck.tlsSecret" .) (not $v.auth.enabled) }}
{{- fail "TLS requires auth.enabled: without users, nodes with TLS reject other pods" }}
{{- end }}
{{- if and (or $v.auth.existingSecret $v.serviceMonitor.existingSecret) (not $v.auth.enabled) }}
{{- fail "auth.existingSecret and serviceMonitor.existingSecret require auth.enabled" }}
{{- end }}
{{- if and $v.auth.requirepass $v.auth.requirepassSecret }}
{{- fail "set auth.requirepass or auth.requirepassSecret, not both" }}
{{- end }}
{{- if ($v.settings).requirepass }}
{{- fail "settings.requirepass would show in the pods' definitions: set auth.requirepass" }}
{{- end }}
{{- if and ($v.http).console (not ($v.http).api) }}
{{- fail "http.console requires http.api" }}
{{- end }}
{{- if ne (empty $v.restore.claim) (empty $v.restore.directory) }}
{{- fail "set both restore.claim and restore.directory, or neither" }}
{{- end }}
{{- if and $v.restore.claim $v.restore.remote }}
{{- fail "set restore.claim or restore.remote, not both" }}
{{- end }}
{{- if $v.restore.standby }}
{{- if or $v.restore.claim $v.restore.remote $v.restore.at $v.restore.timeline }}
{{- fail "restore.standby excludes the other restore values" }}
{{- end }}
{{- if not (and ($v.archive).enabled (or ($v.archive).remote ($v.archive).existingClaim)) }}
{{- fail "restore.standby requires archive.enabled, and the primary's archive as archive.remote or archive.existingClaim" }}
{{- end }}
{{- if and $v.auth.enabled (not $v.auth.existingSecret) }}
{{- fail "restore.standby requires auth.existingSecret with the primary's password: a standby has the primary's users" }}
{{- end }}
{{- end }}
{{- if and (or $v.restore.at $v.restore.timeline) (not (include "coatcheck.restoring" .)) }}
{{- fail "restore.at and restore.timeline require restore.claim or restore.remote" }}
{{- end }}
{{- if and (include "coatcheck.restoring" .) (gt (int $v.replicas) 64) }}
{{- fail "restore needs replicas to be at most 64, the limit of `cluster init`: scale up after clearing it" }}
{{- end }}
