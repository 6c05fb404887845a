// Package tenants checks that one careless user cannot take what the others need (docs/reference/limits.md).
//
// Each load gets a secured node of its own, in a cgroup with a memory limit. While the user "careless" runs the load, the user
// "neighbour" must be able to produce, consume and commit. The node must survive, and start again under the same limits.
//
// It needs the right to make cgroups, which root usually has.
package tenants
