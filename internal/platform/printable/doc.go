// Package printable formats values for people: it escapes untrusted text so that it cannot control a terminal,
// quotes commands for pasting, and formats sizes.
package printable
