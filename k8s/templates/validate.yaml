{{- /* What values.schema.json cannot express. */ -}}
{{- $cores := include "portcullis.cores" . | fromJsonArray -}}
{{- $ids := list -}}
{{- range .Values.nodes -}}
  {{- $id := toString (int .id) -}}
  {{- if has $id $ids }}{{ fail (printf "nodes: the id %s is used twice" $id) }}{{ end -}}
  {{- $ids = append $ids $id -}}
  {{- if and .port (not $.Values.lanes.cidrs) }}{{ fail "lanes.cidrs: a port needs the addresses of its lanes" }}{{ end -}}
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
{{- if and .Values.portal.enabled (not .Values.portal.publicUrl) }}{{ fail "portal.publicUrl: name the address that browsers use" }}{{ end -}}

{{- range .Values.restore.from -}}
  {{- if or $founders $.Values.firstStart.join }}{{ fail "firstStart: must be empty for a restore" }}{{ end -}}
  {{- if and (hasPrefix "s3:" .) (not $.Values.s3.enabled) }}{{ fail "restore.from: a place in S3 needs s3.enabled" }}{{ end -}}
  {{- if and (hasPrefix "/" .) (not $.Values.restore.claim) }}{{ fail "restore.from: a path needs restore.claim" }}{{ end -}}
{{- end -}}
