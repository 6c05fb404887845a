// Package rules decides whether a cut is consistent, which restore points are kept, and which objects may be deleted.
// docs/internals/restore-points.md has the reasons.
//
// The package is pure: it uses no clock, store, socket, goroutine or lock. Both package restorepoint and the simulator
// call it.
package rules
