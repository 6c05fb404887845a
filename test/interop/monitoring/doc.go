// Package monitoring checks metrics. The monitoring suite compares every panel of chronik's own dashboard with a known
// load, and scrapes the nodes of "chronik-server init". In the dashboards suite, Prometheus scrapes a cluster, and the
// result is checked against docs/reference/metrics.md, panels.csv and the alert rules. client-metrics checks the
// metrics that clients push (KIP-714).
package monitoring
