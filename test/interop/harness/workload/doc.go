// Package workload generates numbered records, and verifies that what was committed is read exactly once and in order.
package workload
