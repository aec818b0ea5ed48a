{{- /* The way to a key service. */ -}}
{{- with .Values.keyService.cidrs -}}
  {{- $policy := $.Files.Get "s3/network-policy.yaml" | fromYaml -}}
  {{- $_ := set $policy.metadata "name" "key-service" -}}
  {{- $_ := set $policy.spec.podSelector "matchLabels" (dict "portcullis/key-service" "true") -}}
  {{- $_ := set $policy.spec "egress" (prepend (rest $policy.spec.egress) (include "portcullis.egress" (list . (list $.Values.keyService.port)) | fromJson)) -}}
  {{- include "portcullis.print" (list $.Release.Namespace $policy) -}}
{{- end -}}
