package group

// deadlineKind is what is due.
type deadlineKind int8

const (
	sessionEnds  deadlineKind = iota // of a member, or of a pending member's id
	joinEnds                         // the join phase of a rebalance; in a managed group, a member's rebalance timeout
	syncEnds                         // the sync phase of a rebalance
	expiryBegins                     // the check for expired offsets
	historyIsDue                     // changes of groups are stored
)

// deadlineKey names a deadline; each is set at most once.
type deadlineKey struct {
	kind   deadlineKind
	of     Type
	group  string
	member string
}
