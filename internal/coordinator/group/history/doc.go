// Package history remembers why a group has rebalanced: its last hundred changes, each with its
// cause and with how long consumers stood still.
//
// It is pure, and must not know of any group protocol.
package history
