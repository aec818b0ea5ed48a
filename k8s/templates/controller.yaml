{{- /* The controller, with its settings and rights, and the namespaces that it fills. */ -}}
{{- $values := .Values -}}
{{- $namespace := .Release.Namespace -}}
{{- $parts := include "portcullis.parts" . | fromJson -}}
{{- if $parts.controller -}}
  {{- $service := printf "portcullis.%s.svc" $namespace -}}
  {{- /* The revision restarts the controller at every upgrade, so that its status is never that of an earlier one. */ -}}
  {{- $settings := dict "namespace" $namespace "service" (printf "%s:7000" $service) "revision" .Release.Revision -}}
  {{- $files := dict -}}

  {{- range $values.nodes -}}
    {{- $names := ternary (list $service (printf "%s.cluster.local" $service)) list (empty .port) -}}
    {{- $node := dict "id" (int .id) "host" (include "portcullis.host" (list $ .id)) "names" (concat $names (list "localhost") (.addresses | default list) | uniq) -}}
    {{- include "portcullis.add" (list $settings "nodes" (merge $node (pick . "region" "zone" "port"))) -}}
  {{- end -}}

  {{- if $parts.founds -}}
    {{- $init := $values.init -}}
    {{- $flags := list (printf "--profile=%s" $init.profile) (printf "--controls=%s" (ternary "on" "off" $init.controls)) (printf "--records-groups=%d" (int $init.recordsGroups)) -}}
    {{- range $values.administrators }}{{ $flags = append $flags (printf "--admin=%s" .) }}{{ end -}}
    {{- with $init.agency }}{{ $flags = append $flags (printf "--agency=%s" .) }}{{ end -}}
    {{- range $init.ports }}{{ $flags = append $flags (printf "--port=%s" .) }}{{ end -}}
    {{- range $init.investigationCompleted }}{{ $flags = append $flags (printf "--investigation-completed=%s" .) }}{{ end -}}
    {{- range $init.coursePassed }}{{ $flags = append $flags (printf "--course-passed=%s" .) }}{{ end -}}
    {{- if not $init.smallTeam }}{{ $flags = append $flags "--no-small-team" }}{{ end -}}
    {{- with $values.keyService.socket }}{{ $flags = append $flags (printf "--key-service=%s" .) }}{{ end -}}
    {{- with $init.founders -}}
      {{- $_ := set $files "founders.json" (toJson .) -}}
      {{- $flags = append $flags "--founders=/settings/founders.json" -}}
    {{- end -}}
    {{- $_ := set $settings "init" $flags -}}
  {{- end -}}
  {{- with $values.controller.account }}{{ $_ := set $settings "account" . }}{{ end -}}
  {{- if $values.certificates.secret }}{{ $_ := set $settings "certificates" "/certificates" }}{{ end -}}
  {{- if $parts.issues -}}
    {{- range include "portcullis.restored" . | fromJsonArray }}{{ include "portcullis.add" (list $settings "restoring" (int .)) }}{{ end -}}
  {{- end -}}

  {{- $network := include "portcullis.read" (list . "controller/network.yaml") | fromJsonArray -}}
  {{- $api := $values.controller.apiServer -}}
  {{- include "portcullis.add" (list (first $network).spec "egress" (include "portcullis.egress" (list $api.cidrs $api.ports) | fromJson)) -}}

  {{- $writes := dict "apiGroups" (list "") "resources" (list "secrets" "configmaps") "verbs" (list "get" "create" "update") -}}
  {{- $rules := dict $namespace (list
        $writes
        (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list"))
        (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "verbs" (list "list"))
        (dict "apiGroups" (list "") "resources" (list "pods/eviction") "verbs" (list "create"))) -}}

  {{- range $name := list "portal" "gateway" "refresh" -}}
    {{- if get $parts $name -}}
      {{- $side := printf "%s-%s" $namespace $name -}}
      {{- include "portcullis.add" (list (first (last $network).spec.ingress) "from" (dict "namespaceSelector" (dict "matchLabels" (dict "kubernetes.io/metadata.name" $side)))) -}}
      {{- if $parts.issues -}}
        {{- $_ := set $settings $name (dict "namespace" $side) -}}
        {{- $_ := set $rules $side (list $writes) -}}
      {{- end -}}
      {{- /* Helm refuses an object that somebody else created. */ -}}
      {{- $found := lookup "v1" "Namespace" "" $side -}}
      {{- if or (not $found) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $found) $.Release.Name) -}}
        {{- $object := $.Files.Get "portal/namespace.yaml" | fromYaml -}}
        {{- $_ := mergeOverwrite $object.metadata (dict "name" $side "annotations" (dict "helm.sh/resource-policy" "keep")) -}}
        {{- printf "\n---\n%s\n" (toYaml $object) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- with $settings.portal }}{{ $_ := set . "public_url" (include "portcullis.publicUrl" $) }}{{ end -}}

  {{- range $where, $granted := $rules -}}
    {{- $group := "rbac.authorization.k8s.io" -}}
    {{- $head := dict "apiVersion" (printf "%s/v1" $group) "metadata" (dict "name" "controller") -}}
    {{- include "portcullis.print" (list $where (merge (dict "kind" "Role" "rules" $granted) $head)) -}}
    {{- $subjects := list (dict "kind" "ServiceAccount" "name" "controller" "namespace" $namespace) -}}
    {{- include "portcullis.print" (list $where (merge (dict "kind" "RoleBinding" "roleRef" (dict "apiGroup" $group "kind" "Role" "name" "controller") "subjects" $subjects) $head)) -}}
  {{- end -}}

  {{- $_ := set $files "settings.json" (toPrettyJson $settings) -}}
  {{- $deployment := .Files.Get "controller/deployment.yaml" | fromYaml -}}
  {{- $pod := $deployment.spec.template -}}
  {{- $_ := set $pod.metadata "annotations" (dict "portcullis/settings" (get $files "settings.json" | sha256sum)) -}}
  {{- $_ := set (first $pod.spec.containers) "image" (include "portcullis.image" .) -}}
  {{- with $values.certificates.secret -}}
    {{- include "portcullis.mount" (list $pod.spec "/certificates" (dict "name" "certificates" "secret" (dict "secretName" . "defaultMode" 0440))) -}}
  {{- end -}}
  {{- include "portcullis.keyService" (list . $pod) -}}

  {{- $account := dict "apiVersion" "v1" "kind" "ServiceAccount" "metadata" (dict "name" "controller") "automountServiceAccountToken" false -}}
  {{- $map := dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" (dict "name" "controller-settings") "data" $files -}}
  {{- range concat (list $account $map $deployment) $network }}{{ include "portcullis.print" (list $namespace .) }}{{ end -}}
{{- end -}}
