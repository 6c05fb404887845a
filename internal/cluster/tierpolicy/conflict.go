package tierpolicy

import "slices"

// HasConflict reports whether the names below FOLDER/owner/ record a conflict that had not been ended by a generation.
// Unlike Examine, it is for a reader that has no history of its own to compare the stamps with.
func HasConflict(names []string, generation int64) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		kind, at := parseOwnerName(name)
		return kind == conflictKind && at > generation-ReclaimGap/2
	})
}
