{{- if .Values.fleet.enabled }}
{{- $peers := list }}
{{- range until (int .Values.replicas) }}
{{- $peers = append $peers (printf "%s-%d.%s" $.Release.Name . (include "quorumlite.podDomain" $)) }}
{{- end }}
# The list is not a part of the pods, so that new clusters are added without restarting the others.
# Those learn of a new cluster when it joins.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "quorumlite.labels" . | nindent 4 }}
data:
  fleet-peers: {{ join "," $peers | quote }}
  fleet-peers.json: {{ toJson $peers | quote }}
{{- end }}
