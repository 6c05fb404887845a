// Package mistakes plants mistakes on purpose, to show that the simulator and the tests
// find them. Sources say only what is right: a mistake is a change of their lines that
// exists in one build (go build -overlay).
//
// One build has all mistakes, and an environment variable says which of them a process
// makes. It imports nothing of the project.
package mistakes

import "slices"

// Mistake is something wrong, and where it is written.
type Mistake struct {
	Name  string
	What  string // what it does wrong
	Edits []Edit
	// Package and Test name the test that fails; empty where the simulator finds it.
	Package, Test string
	// Transactional says that only runs with transactions can find it.
	Transactional bool
	// Groups says that only runs with a group can find it.
	Groups bool
}

// Edit replaces lines of a function.
type Edit struct {
	File  string // from the module's root
	Right string // is in the file once
	Wrong string
}

func simulated(name, what string, edits ...Edit) Mistake {
	return Mistake{Name: name, What: what, Edits: edits}
}

// Table lists them all.
func Table() []Mistake {
	return slices.Concat(commits(), inSyncSets(), moves(), followers(), elections(), clients(), metadata(), logs(), waits(), groups(), transactions(), members(), queues())
}

// ByName finds a mistake.
func ByName(name string) (m Mistake, found bool) {
	all := Table()
	i := slices.IndexFunc(all, func(m Mistake) bool { return m.Name == name })
	if i < 0 {
		return Mistake{}, false
	}
	return all[i], true
}
