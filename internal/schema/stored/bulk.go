package stored

// The bounds of a Page, and of an Import. A page ends with the entry that takes it beyond PageBytes.
const (
	PageEntriesMax = 2000
	PageBytes      = 1 << 20
)

// Page is the response to GET /chronik/export?after=CURSOR&revision=REVISION&partial=BOOLEAN.
//
// The entries of all pages come in an order in which they can be imported: versions after those that they refer to.
// Whatever exists from the first page to the last is in one of them, in a state that it had meanwhile. If the first and
// the last page have the same Revision, the pages are the state of one moment.
type Page struct {
	// Revision changes with each write, with IDRange, and with the registry's leader.
	Revision string `json:"revision"`
	// IDRange is the result of IDRangeOf for the registry's seed.
	IDRange int `json:"idRange,omitempty"`
	// Unchanged says that Revision is the one that the request named. The page then has no entries.
	Unchanged bool    `json:"unchanged,omitempty"`
	Entries   []Entry `json:"entries,omitempty"`
	// Withheld counts the subjects that the caller may not describe. The export has only those of their versions that its other
	// subjects refer to. Unless the request allows a partial export, it is refused instead.
	Withheld int `json:"withheld,omitempty"`
	// Next is the cursor of the next page, or empty after the last.
	Next string `json:"next,omitempty"`
	// Followed has the entries of KindFollowed, on the first page. They are no part of what is copied.
	Followed []Entry `json:"followed,omitempty"`
}

// IDRangeOf returns into which of two distant ranges, 1 or 2, a registry with a seed skips its ids; or 0 if it skips none. Two
// registries that skip from about the same id into different ranges give no id twice.
func IDRangeOf(seed uint64) int {
	if seed == 0 {
		return 0
	}
	return 1 + int(seed%2)
}

// Import is the body of POST /chronik/import. Its entries are applied in order, and none if one is refused.
type Import struct {
	Entries []Entry `json:"entries"`
	// Follow says that the entries are the truth about a scope that is followed: they may remove versions, bring back
	// soft-deleted ones, and replace a version by another. They are refused if the scope is not followed, or no longer.
	// Without Follow, only configs, modes and entries of KindFollowed can be removed or replaced.
	Follow bool `json:"follow,omitempty"`
}

// Imported is the response to an Import.
type Imported struct {
	// Changed counts the entries that made a difference, and Unchanged the others.
	Changed   int `json:"changed"`
	Unchanged int `json:"unchanged"`
}
