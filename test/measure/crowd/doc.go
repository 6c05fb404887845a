// Package crowd opens connections that no client library would: many idle ones, and consumers that request a lot of data and
// do not read it. A Crowd belongs to one goroutine, and starts none.
package crowd
