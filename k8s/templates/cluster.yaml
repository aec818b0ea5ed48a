{{- /* What the nodes share. */ -}}
{{- $cores := include "portcullis.cores" . | fromJsonArray -}}
{{- $objects := list -}}
{{- range list "base/services.yaml" "base/network-policy.yaml" -}}
  {{- $objects = concat $objects (include "portcullis.read" (list $ .) | fromJsonArray) -}}
{{- end -}}

{{- $budget := .Files.Get "base/disruption-budget.yaml" | fromYaml -}}
{{- $_ := set $budget.spec "minAvailable" (sub (len $cores) 1) -}}
{{- $objects = append $objects $budget -}}

{{- if gt (len .Values.nodes) (len $cores) -}}
  {{- $lanes := include "portcullis.read" (list . "overlays/sharded/lanes.yaml") | fromJsonArray -}}
  {{- $_ := set (first (last $lanes).spec.ingress) "from" (include "portcullis.peers" .Values.lanes.cidrs | fromJsonArray) -}}
  {{- $objects = concat $objects $lanes -}}
{{- end -}}

{{- if .Values.s3.enabled -}}
  {{- $policy := .Files.Get "s3/network-policy.yaml" | fromYaml -}}
  {{- $_ := set (first $policy.spec.egress) "to" (include "portcullis.peers" .Values.s3.cidrs | fromJsonArray) -}}
  {{- $objects = append $objects $policy -}}
{{- end -}}

{{- if .Values.monitoring.enabled -}}
  {{- $gateway := .Files.Get "monitoring/gateway-monitor.yaml" | fromYaml -}}
  {{- $_ := set $gateway.spec.namespaceSelector "matchNames" (list (printf "%s-gateway" .Release.Namespace)) -}}
  {{- $dashboards := dict -}}
  {{- range $path, $_ := .Files.Glob "monitoring/dashboards/*.json" -}}
    {{- $_ := set $dashboards (printf "portcullis-%s" (base $path)) ($.Files.Get $path) -}}
  {{- end -}}
  {{- $metadata := dict "name" "portcullis-dashboards" "labels" (dict "grafana_dashboard" "1") -}}
  {{- $objects = concat $objects (list
        $gateway
        (.Files.Get "monitoring/service-monitor.yaml" | fromYaml)
        (.Files.Get "monitoring/prometheus-rule.yaml" | fromYaml)
        (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" $metadata "data" $dashboards)) -}}
{{- end -}}

{{- range $objects }}{{ include "portcullis.print" (list $.Release.Namespace .) }}{{ end -}}
