{{- /* The job that refreshes the lists. */ -}}
{{- if (include "portcullis.parts" . | fromJson).refresh -}}
  {{- $values := .Values.refresh -}}
  {{- $job := .Files.Get "refresh/cron-job.yaml" | fromYaml -}}
  {{- $_ := set $job.spec "schedule" $values.schedule -}}
  {{- $_ := set $job.spec "suspend" (not (empty .Values.restore.from)) -}}
  {{- $_ := set (first $job.spec.jobTemplate.spec.template.spec.containers) "image" (include "portcullis.image" .) -}}

  {{- $policy := .Files.Get "refresh/network.yaml" | fromYaml -}}
  {{- $_ := set (first (first $policy.spec.egress).to).namespaceSelector.matchLabels "kubernetes.io/metadata.name" .Release.Namespace -}}
  {{- $publishers := include "portcullis.egress" (list $values.cidrs $values.ports) | fromJson -}}
  {{- $anywhere := list
        (dict "ipBlock" (dict "cidr" "0.0.0.0/0" "except" (list "169.254.0.0/16")))
        (dict "ipBlock" (dict "cidr" "::/0" "except" (list "fe80::/10"))) -}}
  {{- include "portcullis.add" (list $policy.spec "egress" (merge $publishers (dict "to" $anywhere))) -}}

  {{- range list $job $policy }}{{ include "portcullis.print" (list (printf "%s-refresh" $.Release.Namespace) .) }}{{ end -}}
{{- end -}}
