package lifecycle

// Election describes a replica at the start of a leader epoch, for NeedsRefill.
type Election struct {
	// Elected is set if the replica is the leader of an epoch after the first.
	Elected bool
	// HandedOver is set if the epoch directly follows one that had a leader. An election that can lose records follows an epoch
	// without one, or a start of the node.
	HandedOver bool
	// Unclean is set if an unclean election has taken place since the replica was last normal.
	Unclean bool
	// Alone is set if the replica is the whole ISR.
	Alone bool
	// HasEpoch is as in Facts.
	HasEpoch bool
	// HasHoles is set if `chronik log repair` has left holes in the log.
	HasHoles bool
	// Due is set if the log lacks the tail of the newest restore point, or an earlier refill has not ended.
	Due bool
	// HasRemote is set if the partition has a remote log, and LacksRemote if this log lacks some of it.
	HasRemote, LacksRemote bool
	// HasTail is set if a restore point may have records of the partition that a new log would lack.
	HasTail bool
}

// NeedsRefill reports whether a replica has to get records back from the object store before it leads. A clean election of an intact
// replica never depends on the store.
func NeedsRefill(e Election) bool {
	switch {
	case !e.Elected, e.HandedOver:
		return false
	case e.Due, e.Alone && e.LacksRemote:
		return true
	case e.Unclean, e.Alone && e.HasHoles:
		return e.HasTail || e.HasRemote
	}
	return e.Alone && !e.HasEpoch && e.HasTail // the log is new on this disk
}
