{{- /* What values.schema.json cannot express. */ -}}
{{- $cores := include "portcullis.cores" . | fromJsonArray -}}
{{- $parts := include "portcullis.parts" . | fromJson -}}
{{- $ids := list -}}
{{- range .Values.nodes -}}
  {{- $id := toString (int .id) -}}
  {{- if has $id $ids }}{{ fail (printf "nodes: the id %s is used twice" $id) }}{{ end -}}
  {{- $ids = append $ids $id -}}
  {{- if and .port (not $.Values.lanes.cidrs) }}{{ fail "lanes.cidrs: a port needs the addresses of its lanes" }}{{ end -}}
  {{- if and .port $parts.issues (not .addresses) (not $.Values.certificates.secret) }}{{ fail (printf "nodes: the port node %s needs the `addresses` that its lanes dial" $id) }}{{ end -}}
  {{- if and .addresses (not $parts.issues) }}{{ fail "nodes: `addresses` needs a controller that issues certificates" }}{{ end -}}
{{- end -}}
{{- if not $cores }}{{ fail "nodes: at least one must be a core node, without `port`" }}{{ end -}}

{{- $founders := toStrings .Values.firstStart.found -}}
{{- range $founders -}}
  {{- if not (has . $cores) }}{{ fail (printf "firstStart.found: %s is not a core node of `nodes`" .) }}{{ end -}}
{{- end -}}
{{- $members := $cores -}}
{{- range toStrings .Values.firstStart.join -}}
  {{- if not (has . $ids) }}{{ fail (printf "firstStart.join: %s is not in `nodes`" .) }}{{ end -}}
  {{- if has . $founders }}{{ fail (printf "firstStart.join: %s is also in firstStart.found" .) }}{{ end -}}
  {{- $members = without $members . -}}
{{- end -}}
{{- if not $members }}{{ fail "firstStart.join: no core node is left to join through" }}{{ end -}}

{{- if and .Values.s3.enabled (not .Values.s3.cidrs) }}{{ fail "s3.cidrs: name the addresses of the object store" }}{{ end -}}
{{- if and $parts.portal (not (include "portcullis.publicUrl" .)) }}{{ fail "portal.publicUrl: name the address that browsers use" }}{{ end -}}

{{- range .Values.restore.from -}}
  {{- if or $founders $.Values.firstStart.join }}{{ fail "firstStart: must be empty for a restore" }}{{ end -}}
  {{- if and (hasPrefix "s3:" .) (not $.Values.s3.enabled) }}{{ fail "restore.from: a place in S3 needs s3.enabled" }}{{ end -}}
  {{- if and (hasPrefix "/" .) (not $.Values.restore.claim) }}{{ fail "restore.from: a path needs restore.claim" }}{{ end -}}
{{- end -}}
{{- if and (not .Values.restore.from) (or .Values.restore.reason .Values.restore.nodes) }}{{ fail "restore.from: name the backups" }}{{ end -}}
{{- $restored := include "portcullis.restored" . | fromJsonArray -}}
{{- range $restored -}}
  {{- if not (has . $cores) }}{{ fail (printf "restore.nodes: %s is not a core node of `nodes`" .) }}{{ end -}}
{{- end -}}
{{- if and $restored (not $parts.issues) (lt (len $restored) (len $cores)) }}{{ fail "restore.nodes: without the controller, the other nodes cannot join" }}{{ end -}}

{{- if $parts.founds -}}
  {{- if lt (len .Values.administrators) 2 }}{{ fail "administrators: name at least two" }}{{ end -}}
  {{- if not $parts.controller }}{{ fail "controller.enabled: `administrators` needs the controller" }}{{ end -}}
  {{- if .Values.controller.account }}{{ fail "controller.account: is only for a release without `administrators`" }}{{ end -}}
{{- end -}}
{{- if and .Values.controller.account (not $parts.controller) }}{{ fail "controller.account: needs controller.enabled" }}{{ end -}}
{{- if and $parts.controller (or $founders .Values.firstStart.join) }}{{ fail "firstStart: must be empty, since the controller starts the nodes" }}{{ end -}}
{{- if and $parts.refresh (not $parts.issues) }}{{ fail "refresh.enabled: needs `administrators` or controller.account" }}{{ end -}}
{{- if and .Values.certificates.secret (not $parts.issues) }}{{ fail "certificates.secret: needs `administrators` or controller.account" }}{{ end -}}

{{- with .Values.keyService -}}
  {{- if and .socket (not (or .container .volume)) }}{{ fail "keyService: name the plugin's `container`, or the `volume` with its socket" }}{{ end -}}
  {{- if and (not .socket) (or .container .volume .cidrs) }}{{ fail "keyService.socket: name the plugin's socket" }}{{ end -}}
{{- end -}}
{{- if and .Values.singleSignOn.providers (not .Values.singleSignOn.cidrs) }}{{ fail "singleSignOn.cidrs: name the addresses of the providers" }}{{ end -}}
{{- if and .Values.singleSignOn.caFile (not .Values.singleSignOn.secret) }}{{ fail "singleSignOn.secret: name the secret with `caFile`" }}{{ end -}}
