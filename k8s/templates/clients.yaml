{{- /* The portal and the gateway. They learn the other nodes from the first three. */ -}}
{{- $parts := include "portcullis.parts" . | fromJson -}}
{{- $endpoints := list -}}
{{- range include "portcullis.cores" . | fromJsonArray -}}
  {{- if lt (len $endpoints) 3 -}}
    {{- $endpoints = append $endpoints (printf "%s:7000" (include "portcullis.host" (list $ .))) -}}
  {{- end -}}
{{- end -}}

{{- range $name := list "portal" "gateway" -}}
  {{- $values := get $.Values $name -}}
  {{- if get $parts $name -}}
    {{- $data := dict "ENDPOINTS" (join "," $endpoints) -}}
    {{- if eq $name "portal" }}{{ $_ := set $data "PUBLIC_URL" (include "portcullis.publicUrl" $) }}{{ end -}}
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

    {{- if eq $name "portal" -}}
      {{- $pod := (first $workload).spec.template -}}
      {{- $policy := (last $network).spec -}}
      {{- range $pod.spec.volumes }}{{ if eq .name "https" }}{{ $_ := set .secret "secretName" $values.httpsSecret }}{{ end }}{{ end -}}
      {{- /* Password attempts are limited by the client's address, so it must be kept. */ -}}
      {{- if ne $values.serviceType "ClusterIP" }}{{ $_ := merge (first $network).spec (dict "type" $values.serviceType "externalTrafficPolicy" "Local") }}{{ end -}}
      {{- /* An older image refuses these flags. */ -}}
      {{- if not $parts.portalMetrics -}}
        {{- $_ := set $container "args" (without $container.args "--http=0.0.0.0:7001" "--http-beyond-loopback") -}}
        {{- include "portcullis.remove" (list $container "ports" "http") -}}
        {{- $_ := set $policy "ingress" (initial $policy.ingress) -}}
      {{- end -}}
      {{- if eq $.Values.init.profile "screening" -}}
        {{- include "portcullis.add" (list $container "args" (printf "--screening-agency=%s" ($.Values.init.agency | default "OFFICE" | splitList "=" | first))) -}}
      {{- end -}}
      {{- if $.Values.singleSignOn.providers -}}
        {{- include "portcullis.singleSignOn" (list $ $pod) -}}
        {{- include "portcullis.add" (list $policy "egress" (include "portcullis.egress" (list $.Values.singleSignOn.cidrs (list $.Values.singleSignOn.port)) | fromJson)) -}}
        {{- $workload = append $workload (include "portcullis.providers" $ | fromJson) -}}
      {{- end -}}
    {{- end -}}

    {{- range concat (list $map) $workload $network -}}
      {{- include "portcullis.print" (list (printf "%s-%s" $.Release.Namespace $name) .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
