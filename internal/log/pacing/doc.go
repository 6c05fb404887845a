// Package pacing decides how fast background work may use a disk that producers write to (docs/adr/0021).
//
//   - Controller has the budget: the rate that all jobs of one disk share. It follows how long commits wait.
//   - Spread plans the steps of a job that is due at some time, such as a rotation of the journal.
//   - Floor is the rate that any other job gets whatever the Controller says, so that it catches up.
//   - Allowance finds a disk's limit of operations, and keeps the commits themselves within it.
//   - Meter measures how fast a log grows, from which a floor is derived.
//
// The package is pure: callers pass the time, hold the locks, and pause. Package storage does so (scheduler.go).
package pacing
