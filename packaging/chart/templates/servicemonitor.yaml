{{- if (.Values.serviceMonitor).enabled }}
{{- $endpoint := dict "port" "admin" "path" "/metrics" "scheme" (include "chronik.adminScheme" . | lower) }}
{{- with (.Values.tls).secretName }}
{{- $_ := set $endpoint "tlsConfig" (dict
  "ca" (dict "secret" (dict "name" . "key" "ca.crt"))
  "serverName" (printf "%s-0.%s" (include "chronik.name" $) (include "chronik.domain" $))) }}
{{- end }}
# Only the headless Service has the port admin, and it also lists the pods that are not ready.
# The Operator labels the targets with that Service's name as job, and with namespace. The dashboard and the alert rules
# tell clusters apart by these two.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "chronik.name" . }}
  labels: {{ merge (include "chronik.labels" . | fromJson) (.Values.serviceMonitor.labels | default dict) | toJson }}
spec:
  selector:
    matchLabels: {{ include "chronik.labels" . }}
  endpoints:
    - {{ mergeOverwrite $endpoint (.Values.serviceMonitor.endpoint | default dict) | toJson }}
{{- end }}
