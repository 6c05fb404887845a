// Package manual runs the examples of the documentation: the shell blocks of README.md and docs, and the Go tests that
// use chroniktest.
package manual
