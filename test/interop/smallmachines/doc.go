// Package smallmachines checks that a node with default settings takes ordinary loads under a small memory limit.
package smallmachines
