{{- $voters := list }}
{{- range until (int .Values.voters) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9192" . (include "chronik.name" $) . (include "chronik.domain" $)) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chronik.name" . }}
  labels: {{ include "chronik.labels" . }}
data:
  server.properties: |
    controller.quorum.voters={{ join "," $voters }}
    listeners={{ .Values.protocol }}://:9092
    admin.addr=:19092
    log.dirs=/var/lib/kafka/data/chronik
    {{- range $name, $value := .Values.settings }}
    {{- if has $name (list "node.id" "broker.id" "advertised.listeners" "raft.addr" "peers" "bootstrap" "controller.quorum.voters" "admin.addr" "log.dir" "log.dirs") }}
    {{- fail (printf "settings: the chart decides %s; leave it out" $name) }}
    {{- end }}
    {{- /* Helm would print a large number with an exponent. */}}
    {{ $name }}={{ kindIs "string" $value | ternary $value (toJson $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
    {{- end }}
