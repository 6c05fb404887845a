// Package mistakes plants deliberate bugs, to show that the simulator and the tests find them. The source
// files never contain the bugs: a mistake is a text replacement that is applied at build time (go build -overlay).
//
// One build contains all mistakes, and an environment variable selects the one that is active in a process.
// The package imports nothing from the project.
package mistakes

import "slices"

// Mistake is a deliberate bug: the edits that plant it, and what has to find it.
type Mistake struct {
	Name  string
	What  string // what the code then does wrong
	Edits []Edit
	// Package and Test name the test that must fail. They are empty if the simulator finds the mistake.
	Package, Test string
	// Kind is the kind of failure that the model test must report; empty for other tests.
	Kind string
	// Hangs says that the mistake keeps its test from ending. For no other mistake does a timeout count as a finding.
	Hangs bool
	// Transactional says that only runs with transactions can find it.
	Transactional bool
	// Groups says that only runs with a group can find it.
	Groups bool
	// Tiered says that only runs with an object store can find it.
	Tiered bool
	// Mirrored says that only the model test's runs with two clusters can find it.
	Mirrored bool
	// Schemas says that only the model test's runs with the schema registry can find it.
	Schemas bool
}

// Edit replaces text inside one function body.
type Edit struct {
	File  string // relative to the module root
	Right string // the correct text, which must occur exactly once in the file
	Wrong string // its replacement
}

// simulated returns a mistake that the simulator finds.
func simulated(name, what string, edits ...Edit) Mistake {
	return Mistake{Name: name, What: what, Edits: edits}
}

// Table returns all mistakes.
func Table() []Mistake {
	return slices.Concat(commits(), isrChanges(), reassignments(), handovers(), followers(), elections(), clients(), metadata(),
		logs(), journals(), waits(), groups(), transactions(), members(), shareGroups(), nodes(), tiering(), mirroring(), sides(), schemas())
}

// ByName returns the mistake with the given name.
func ByName(name string) (m Mistake, found bool) {
	all := Table()
	i := slices.IndexFunc(all, func(m Mistake) bool { return m.Name == name })
	if i < 0 {
		return Mistake{}, false
	}
	return all[i], true
}
