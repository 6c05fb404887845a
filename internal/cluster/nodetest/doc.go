// Package nodetest has the tests of a cluster that need whole nodes: how it begins, grows and is recovered, how partitions move,
// and how it outlasts crashes, sick disks and cut-off nodes. It has no code.
//
// They are not in the packages that they test, which also have internal tests: Go would compile everything between such
// a package and the broker once more for each of them.
package nodetest
