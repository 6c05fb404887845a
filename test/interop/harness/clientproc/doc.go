// Package clientproc drives a client program of test/clients through its standard input and output, one command on a
// line.
package clientproc
