package doctor

import (
	"cmp"
	"slices"
)

// Entry is a finding with the names of all checks that reported it. One missing fact can leave many checks unchecked.
type Entry struct {
	Finding
	Checks []string `json:"checks"`
}

// cause is a kind of finding that explains the findings of other checks.
type cause struct {
	check  string
	status Status
}

// causes lists each cause before those that it can bring about. A node that is down may be only a warning, but comes
// before critical findings that it may have caused.
func causes() []cause {
	return []cause{
		{votersName, Critical}, {storeName, Critical}, {spaceName, Critical}, {"host.files", Critical}, {storageName, Critical},
		{nodesName, Critical}, {nodesName, Warning}, {reachName, Critical},
	}
}

// Ordered returns the findings that no other explains, without duplicates: first those that often cause others, and then
// the rest, the worst first. An entry has the worst status of the finding and its effects.
func (r *Report) Ordered() []Entry {
	var all []Entry
	for _, c := range r.Checks {
		for _, f := range c.Findings {
			if f.CausedBy != "" {
				continue
			}
			f.Status = max(f.Status, f.worst)
			if i := slices.IndexFunc(all, func(e Entry) bool { return e.What == f.What && slices.Equal(e.Nodes, f.Nodes) }); i >= 0 {
				all[i].Checks = append(all[i].Checks, c.Name)
			} else {
				all = append(all, Entry{f, []string{c.Name}})
			}
		}
	}
	rank := func(e Entry) int {
		if i := slices.Index(causes(), cause{e.Checks[0], e.Status}); i >= 0 {
			return i
		}
		return len(causes())
	}
	slices.SortStableFunc(all, func(a, b Entry) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Status, a.Status)) })
	return all
}
