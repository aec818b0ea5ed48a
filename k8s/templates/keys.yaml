{{- /* An existing root key, and the way to a key service. */ -}}
{{- with .Values.rootKey -}}
  {{- $stored := dig "data" "cluster.key" "" (lookup "v1" "Secret" $.Release.Namespace "root-key") -}}
  {{- if and $stored (ne $stored (b64enc .)) }}{{ fail "rootKey: differs from the secret root-key; leave it out of upgrades" }}{{ end -}}
  {{- $metadata := dict "name" "root-key" "annotations" (dict "helm.sh/resource-policy" "keep") -}}
  {{- include "portcullis.print" (list $.Release.Namespace (dict "apiVersion" "v1" "kind" "Secret" "metadata" $metadata "data" (dict "cluster.key" (b64enc .)))) -}}
{{- end -}}

{{- with .Values.keyService.cidrs -}}
  {{- $policy := $.Files.Get "s3/network-policy.yaml" | fromYaml -}}
  {{- $_ := set $policy.metadata "name" "key-service" -}}
  {{- $_ := set $policy.spec.podSelector "matchLabels" (dict "portcullis/key-service" "true") -}}
  {{- $_ := set $policy.spec "egress" (prepend (rest $policy.spec.egress) (include "portcullis.egress" (list . (list $.Values.keyService.port)) | fromJson)) -}}
  {{- include "portcullis.print" (list $.Release.Namespace $policy) -}}
{{- end -}}
