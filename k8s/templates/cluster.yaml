{{- /* What the nodes share. */ -}}
{{- $cores := include "portcullis.cores" . | fromJsonArray -}}
{{- $parts := include "portcullis.parts" . | fromJson -}}
{{- $services := include "portcullis.read" (list . "base/services.yaml") | fromJsonArray -}}
{{- $policies := include "portcullis.read" (list . "base/network-policy.yaml") | fromJsonArray -}}
{{- $objects := concat $services $policies -}}

{{- if .Values.singleSignOn.providers -}}
  {{- include "portcullis.add" (list (last $policies).spec "egress" (include "portcullis.egress" (list .Values.singleSignOn.cidrs (list .Values.singleSignOn.port)) | fromJson)) -}}
  {{- $objects = append $objects (include "portcullis.providers" . | fromJson) -}}
{{- end -}}

{{- $budget := .Files.Get "base/disruption-budget.yaml" | fromYaml -}}
{{- $_ := set $budget.spec "minAvailable" (sub (len $cores) 1) -}}
{{- /* The controller replaces an outdated pod that crashes by evicting it. */ -}}
{{- if $parts.controller }}{{ $_ := set $budget.spec "unhealthyPodEvictionPolicy" "AlwaysAllow" }}{{ end -}}
{{- $objects = append $objects $budget -}}

{{- if gt (len .Values.nodes) (len $cores) -}}
  {{- $lanes := include "portcullis.read" (list . "overlays/sharded/lanes.yaml") | fromJsonArray -}}
  {{- $_ := set (first (last $lanes).spec.ingress) "from" (include "portcullis.peers" .Values.lanes.cidrs | fromJsonArray) -}}
  {{- $objects = concat $objects $lanes -}}

  {{- /* Clients reach only core nodes, once no pod of an earlier chart is left: those lack the label. `helm template` sees no pods. */ -}}
  {{- $pods := lookup "v1" "Pod" .Release.Namespace "" -}}
  {{- $labelled := or $parts.founds (not (empty $pods)) -}}
  {{- range $pods.items -}}
    {{- $labels := .metadata.labels | default dict -}}
    {{- if and (eq (get $labels "app.kubernetes.io/component") "node") (not (hasKey $labels "portcullis/role")) }}{{ $labelled = false }}{{ end -}}
  {{- end -}}
  {{- if $labelled }}{{ $_ := set (last $services).spec.selector "portcullis/role" "core" }}{{ end -}}
{{- end -}}

{{- if .Values.s3.enabled -}}
  {{- $policy := .Files.Get "s3/network-policy.yaml" | fromYaml -}}
  {{- $_ := set (first $policy.spec.egress) "to" (include "portcullis.peers" .Values.s3.cidrs | fromJsonArray) -}}
  {{- with .Values.s3.port }}{{ $_ := set (first $policy.spec.egress) "ports" (list (dict "port" (int .))) }}{{ end -}}
  {{- $objects = append $objects $policy -}}
{{- end -}}

{{- if .Values.monitoring.enabled -}}
  {{- $dashboards := dict -}}
  {{- range $path, $_ := .Files.Glob "monitoring/dashboards/*.json" -}}
    {{- $_ := set $dashboards (printf "portcullis-%s" (base $path)) ($.Files.Get $path) -}}
  {{- end -}}
  {{- $metadata := dict "name" "portcullis-dashboards" "labels" (dict "grafana_dashboard" "1") -}}
  {{- $objects = append $objects (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" $metadata "data" $dashboards) -}}

  {{- if or (not $parts.founds) (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1") -}}
    {{- range ternary (list "gateway" "portal") (list "gateway") $parts.portalMetrics -}}
      {{- $monitor := first (include "portcullis.read" (list $ (printf "monitoring/%s-monitor.yaml" .)) | fromJsonArray) -}}
      {{- $_ := set $monitor.spec.namespaceSelector "matchNames" (list (printf "%s-%s" $.Release.Namespace .)) -}}
      {{- $objects = append $objects $monitor -}}
    {{- end -}}
    {{- range list "monitoring/service-monitor.yaml" "monitoring/prometheus-rule.yaml" }}{{ $objects = append $objects ($.Files.Get . | fromYaml) }}{{ end -}}
  {{- end -}}
{{- end -}}

{{- range $objects }}{{ include "portcullis.print" (list $.Release.Namespace .) }}{{ end -}}
