// Package tuning adjusts Go's runtime and the kernel for a broker's process: garbage collection, processors, stacks, timer slack
// and core dumps.
package tuning
