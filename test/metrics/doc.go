// Package metrics tests the names and values of a node's metrics with Prometheus's own parser and linter. It has only tests.
package metrics
