{{/* The objects of a manifest, as JSON. Takes the root and a path. */}}
{{- define "portcullis.read" -}}
  {{- $objects := list -}}
  {{- range splitList "\n---\n" ((first .).Files.Get (last .) | required (printf "%s is missing" (last .))) -}}
    {{- $objects = append $objects (fromYaml .) -}}
  {{- end -}}
  {{- toJson $objects -}}
{{- end -}}

{{/* Prints an object. Takes its namespace and the object. */}}
{{- define "portcullis.print" -}}
  {{- $_ := set (last .).metadata "namespace" (first .) -}}
  {{- printf "\n---\n%s\n" (toYaml (last .)) -}}
{{- end -}}

{{/* Appends to a list in a map. Takes the map, the key and the items. */}}
{{- define "portcullis.add" -}}
  {{- $_ := set (first .) (index . 1) (concat (get (first .) (index . 1) | default list) (slice . 2)) -}}
{{- end -}}

{{/* Removes an item from a list in a map. Takes the map, the key and the item's name. */}}
{{- define "portcullis.remove" -}}
  {{- $kept := list -}}
  {{- range get (first .) (index . 1) -}}
    {{- if ne .name (last $) }}{{ $kept = append $kept . }}{{ end -}}
  {{- end -}}
  {{- $_ := set (first .) (index . 1) $kept -}}
{{- end -}}

{{/* Replaces an argument of a container. Takes the container, the flag and the new argument, which may be empty. */}}
{{- define "portcullis.replaceFlag" -}}
  {{- $args := list -}}
  {{- range (first .).args -}}
    {{- $args = append $args (ternary (last $) . (hasPrefix (printf "%s=" (index $ 1)) .)) -}}
  {{- end -}}
  {{- $_ := set (first .) "args" (compact $args) -}}
{{- end -}}

{{- define "portcullis.image" -}}
  {{- printf "%s:%s" .Values.image.repository .Values.image.tag -}}
{{- end -}}

{{/* The ids of the core nodes, as JSON. */}}
{{- define "portcullis.cores" -}}
  {{- $ids := list -}}
  {{- range .Values.nodes -}}
    {{- if not .port }}{{ $ids = append $ids (toString (int .id)) }}{{ end -}}
  {{- end -}}
  {{- toJson $ids -}}
{{- end -}}

{{/* A list of CIDRs as the peers of a network policy, as JSON. */}}
{{- define "portcullis.peers" -}}
  {{- $peers := list -}}
  {{- range . }}{{ $peers = append $peers (dict "ipBlock" (dict "cidr" .)) }}{{ end -}}
  {{- toJson $peers -}}
{{- end -}}

{{/* The specification of a volume claim, as JSON. Takes an entry of `volumes`. */}}
{{- define "portcullis.claim" -}}
  {{- $spec := dict "accessModes" (list "ReadWriteOnce") "resources" (dict "requests" (dict "storage" .size)) -}}
  {{- if .class }}{{ $_ := set $spec "storageClassName" .class }}{{ end -}}
  {{- toJson $spec -}}
{{- end -}}

{{/* Selects the machines of a node. Takes a pod's specification and an entry of `nodes`. */}}
{{- define "portcullis.place" -}}
  {{- $node := last . -}}
  {{- $selector := dict -}}
  {{- with $node.region }}{{ $_ := set $selector "topology.kubernetes.io/region" . }}{{ end -}}
  {{- with $node.zone }}{{ $_ := set $selector "topology.kubernetes.io/zone" . }}{{ end -}}
  {{- with $node.port }}{{ $_ := set $selector "portcullis/port" . }}{{ end -}}
  {{- if $selector }}{{ $_ := set (first .) "nodeSelector" $selector }}{{ end -}}
{{- end -}}

{{/* Gives a pod the object store's credentials, CAs and network policy. Takes the pod's template. */}}
{{- define "portcullis.s3" -}}
  {{- $container := first .spec.containers -}}
  {{- $_ := set .metadata.labels "portcullis/s3" "true" -}}
  {{- include "portcullis.add" (list $container "envFrom" (dict "secretRef" (dict "name" "s3"))) -}}
  {{- include "portcullis.add" (list $container "volumeMounts" (dict "name" "s3-ca" "mountPath" "/etc/ssl/certs" "readOnly" true)) -}}
  {{- include "portcullis.add" (list .spec "volumes" (dict "name" "s3-ca" "configMap" (dict "name" "s3-ca"))) -}}
{{- end -}}
