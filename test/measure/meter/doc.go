// Package meter measures the resource use of a cluster's nodes over an interval: CPU time, peak memory and the rate of
// fsyncs. A Meter belongs to one goroutine, and starts none.
package meter
