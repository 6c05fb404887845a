// Package monthtest runs three whole nodes for 30 days of virtual time, which outlasts all default timers. It shows that what
// the nodes hold levels off, that only what clients have abandoned expires, and that no alarm lasts
// (docs/internals/month-test.md).
//
// The package has only tests.
package monthtest
