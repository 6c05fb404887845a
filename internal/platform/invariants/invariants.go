// Package invariants switches on the checks that are too expensive for a release, and gives their failures one type.
//
//	if invariants.Enabled {
//		invariants.Must(image.Check())
//	}
//
// A check must change nothing, so that a node behaves the same without it.
package invariants

import "os"

// Enabled is true if the process was started with CHRONIKDEBUG=invariants; docs/develop.md says which commands set that.
// A build tag would make Go compile most packages twice. The name has no underscore, since a node takes CHRONIK_* for its settings.
var Enabled = os.Getenv("CHRONIKDEBUG") == "invariants"

// Breach is the value of the panic that a failed check raises. Code that survives other panics lets this one end the
// process: a test would take a closed connection for one of its own faults, and pass.
type Breach struct{ error }

// Must panics with a Breach if a check has returned an error.
func Must(err error) {
	if err != nil {
		panic(Breach{err})
	}
}
