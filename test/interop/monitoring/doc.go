// Package monitoring checks metrics. In the dashboards suite, Prometheus scrapes a cluster, and the result is checked
// against docs/reference/metrics.md, panels.csv and the repository's monitoring directory. client-metrics checks the
// metrics that clients push (KIP-714).
package monitoring
