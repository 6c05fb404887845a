// Package nodetest has the tests of tiering, restorepoint and restore, and of refills from the bucket, that need whole nodes.
// It has no code.
//
// They are not in those packages, which also have internal tests: Go would compile everything between such a package and the
// broker once more for each of them.
package nodetest
