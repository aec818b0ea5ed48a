{{- /* The portal and the gateway. They learn the other nodes from the first three. */ -}}
{{- $endpoints := list -}}
{{- range include "portcullis.cores" . | fromJsonArray -}}
  {{- if lt (len $endpoints) 3 -}}
    {{- $endpoints = append $endpoints (printf "node-%s-0.peers.%s.svc.cluster.local:7000" . $.Release.Namespace) -}}
  {{- end -}}
{{- end -}}

{{- range $name := list "portal" "gateway" -}}
  {{- $values := get $.Values $name -}}
  {{- if $values.enabled -}}
    {{- $data := dict "ENDPOINTS" (join "," $endpoints) -}}
    {{- with $values.publicUrl }}{{ $_ := set $data "PUBLIC_URL" . }}{{ end -}}
    {{- /* Named by its content, so that a change restarts the pods. */ -}}
    {{- $settings := printf "%s-%s" $name (toJson $data | sha256sum | trunc 10) -}}
    {{- $map := dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" (dict "name" $settings) "data" $data -}}

    {{- $workload := include "portcullis.read" (list $ (printf "%s/deployment.yaml" $name)) | fromJsonArray -}}
    {{- $container := first (first $workload).spec.template.spec.containers -}}
    {{- $_ := set (first $workload).spec "replicas" $values.replicas -}}
    {{- $_ := set $container "image" (include "portcullis.image" $) -}}
    {{- $_ := set (first $container.envFrom).configMapRef "name" $settings -}}

    {{- $network := include "portcullis.read" (list $ (printf "%s/network.yaml" $name)) | fromJsonArray -}}
    {{- $nodes := first (first (last $network).spec.egress).to -}}
    {{- $_ := set $nodes.namespaceSelector.matchLabels "kubernetes.io/metadata.name" $.Release.Namespace -}}

    {{- range concat (list $map) $workload $network -}}
      {{- include "portcullis.print" (list (printf "%s-%s" $.Release.Namespace $name) .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
