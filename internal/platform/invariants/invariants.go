// Package invariants switches on the checks that are too expensive for a release, and gives their failures one type.
//
//	if invariants.Enabled {
//		invariants.Must(image.Check())
//	}
//
// Enabled is a constant, so the compiler removes such a block from an ordinary build. The build tag "invariants" sets it;
// docs/develop.md says which commands do that. A check must change nothing, so that both builds behave alike.
package invariants

// Breach is the value of the panic that a failed check raises. Code that survives other panics lets this one end the
// process: a test would take a closed connection for one of its own faults, and pass.
type Breach struct{ error }

// Must panics with a Breach if a check has returned an error.
func Must(err error) {
	if err != nil {
		panic(Breach{err})
	}
}
