// Package capture reads copies of a network device's packets, and puts together the bytes of the TCP connections to one port. Unlike a
// proxy it sees clients of any language without standing in their way, so faults act on them as before.
package capture
