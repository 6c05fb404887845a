package history

// Cause is why a group has changed. The numbers are stored.
type Cause uint8

// The causes. docs/groups.md explains them to users.
const (
	Joined Cause = iota
	Left
	SessionTimedOut
	PollIntervalPassed // the member is alive, and did not rejoin or give up partitions in time
	PartitionsAdded
	NewLeader // of the group's partition of the offsets topic: another coordinator
	SubscriptionChanged
	TopicsChanged // created, deleted, or in other racks
	Rejoined      // a classic member has asked for a rebalance
	Returned      // a static member
	Removed       // by an administrator
	Converted     // from one protocol to another
	SettingsChanged
	WarmedUp // a Streams task can move
	CausesEnd
)

var causeNames = [CausesEnd]string{
	Joined: "joined", Left: "left", SessionTimedOut: "session_timed_out", PollIntervalPassed: "poll_interval_passed",
	PartitionsAdded: "partitions_added", NewLeader: "new_leader", SubscriptionChanged: "subscription_changed",
	TopicsChanged: "topics_changed", Rejoined: "rejoined", Returned: "returned", Removed: "removed",
	Converted: "converted", SettingsChanged: "settings_changed", WarmedUp: "warmed_up",
}

func (c Cause) String() string {
	if c >= CausesEnd {
		return "unknown"
	}
	return causeNames[c]
}
