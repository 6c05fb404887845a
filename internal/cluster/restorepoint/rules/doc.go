// Package rules decides whether a cut is consistent, which restore points are kept, and which objects may be deleted.
// docs/internals/restore-points.md has the reasons.
//
// It is pure: no clock, store, socket, goroutine or lock. Package restorepoint runs it in a broker, and the simulator has
// its own shell.
package rules
