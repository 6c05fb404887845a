// Package nodetest has the tests of mirrors that need whole nodes: following a source, schemas, checks, drills, promotions,
// failovers and reversals. It has no code.
//
// They are not in the packages that they test, which also have internal tests: Go would compile everything between such
// a package and the broker once more for each of them.
package nodetest
