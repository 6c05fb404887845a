{{- $missing := "only the chart's archive has the dashboard and the alert rules: install the one that make release builds" }}
{{- if (.Values.dashboard).enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chronik.name" . }}-dashboard
  labels: {{ merge (include "chronik.labels" . | fromJson) (.Values.dashboard.labels | default (dict "grafana_dashboard" "1")) | toJson }}
  annotations: {{ .Values.dashboard.annotations | default dict | toJson }}
data: {{ dict "chronik.json" (.Files.Get "monitoring/dashboard.json" | required $missing) | toJson }}
{{- end }}
{{- if (.Values.prometheusRule).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "chronik.name" . }}
  labels: {{ merge (include "chronik.labels" . | fromJson) (.Values.prometheusRule.labels | default dict) | toJson }}
spec: {{ .Files.Get "monitoring/alerts.yml" | required $missing | fromYaml | toJson }}
{{- end }}
