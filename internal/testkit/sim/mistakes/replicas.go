package mistakes

const (
	replicaDir = "internal/cluster/replica"
	replicaGo  = replicaDir + "/replica.go"
	leaderGo   = replicaDir + "/leader.go"
	followerGo = replicaDir + "/follower.go"
	commitGo   = replicaDir + "/commit.go"
	isrGo      = replicaDir + "/isr.go"
	backingGo  = replicaDir + "/backing.go"
	exploreDir = "internal/testkit/explore"
	promisesGo = replicaDir + "/promises.go"
)

// commits returns the mistakes in the commit rule.
func commits() []Mistake {
	return []Mistake{
		simulated("ack-before-quorum", "advances the high watermark without waiting for followers",
			Edit{commitGo, `hw := r.committed()`, `hw := r.ownEnd()`},
		),
		simulated("hw-new-isr-only", "commits with the proposed ISR alone while an ISR change is pending",
			Edit{commitGo, `return min(current, proposed)`, `return proposed`},
		),
		simulated("hw-old-isr-only", "commits with the current ISR alone while an ISR change is pending",
			Edit{commitGo, `if !p.open {`, `if true {`},
		),
		simulated("commit-in-one-rack", "commits with a quorum that is all in the leader's rack",
			Edit{commitGo, `return min(end, r.secondRackEnd(set))`, `return end`},
		),
		simulated("leader-counts-unsynced", "counts the leader's records toward the commit before they are fsynced",
			Edit{leaderGo, `
		r.noteCaughtUp(now)`, `
		r.noteCaughtUp(now)
		r.durable = r.log.EndOffset()
		r.advanceHighWatermark()`},
		),
		simulated("follower-acks-unsynced", "lets a follower acknowledge records before they are fsynced",
			Edit{leaderGo, `
	case replicating:
		r.followHighWatermark()`, `
	case replicating:
		r.acknowledge()
		r.followHighWatermark()`},
			Edit{followerGo, `complete := r.durable >= r.follow.electedEnd`, `complete := r.log.EndOffset() >= r.follow.electedEnd`},
			Edit{followerGo, `End: r.durable, Normal:`, `End: r.log.EndOffset(), Normal:`},
		),
		simulated("count-before-normal", "counts followers toward the commit that are not yet normal in the leader epoch",
			Edit{leaderGo, `if p.normal {`, `if true {`},
		),
		simulated("leader-normal-not-saved", "lets a leader commit before its own normal epoch is durable",
			Edit{commitGo, `if r.normal < r.view.LeaderEpoch {`, `if false {`},
		),
		simulated("normal-before-synced", "makes a leader normal before the log that it was elected with is fsynced",
			Edit{leaderGo, `synced := r.durable >= r.lead.electedEnd`, `synced := true`},
		),
		simulated("pending-forgotten", "drops a proposed ISR change when the controller does not answer in time",
			Edit{isrGo, `
	p.proposed = now
	r.emit(Effect{Kind: Propose, Change: &p.change})`, `
	r.lead.pending = pendingISR{}`},
		),
	}
}

// isrChanges returns the mistakes in expanding and shrinking the ISR.
func isrChanges() []Mistake {
	return []Mistake{
		simulated("expand-below-floor", "adds a follower to the ISR that lacks records an earlier leader may have committed",
			Edit{isrGo, `p.agreed && p.normal && p.acked >= r.maybeCommitted()`, `p.agreed && p.normal`},
		),
		simulated("shrink-below-floor", "shrinks the ISR although a majority of the rest lacks committed records",
			Edit{isrGo, `return r.quorumEnd(next, isr.Majority(next.count())) >= r.maybeCommitted()`, `return true`},
		),
		simulated("shrink-drops-second-rack", "shrinks the ISR although its members in other racks lack committed records",
			Edit{replicaDir + "/racks.go", `r.secondRackEnd(next) >= r.maybeCommitted()`, `true`},
		),
		simulated("readmit-below-floor", "clears a replica's Lost mark before it has all committed records again",
			Edit{isrGo, `&& r.hasCommitted(i) && r.keepsUp(i, now)`, `&& (m.Lost || r.hasCommitted(i) && r.keepsUp(i, now))`},
		),
		simulated("stale-incarnation-joins", "adds a follower to the ISR with a stale broker epoch",
			Edit{alterISRGo, `b != nil && b.Epoch == m.BrokerEpoch && !b.Fenced`, `b != nil && !b.Fenced`},
		),
		simulated("partition-epoch-ignored", "accepts an ISR change with a stale partition epoch",
			Edit{alterISRGo, ` || p.PartitionEpoch != c.PartitionEpoch`, ``},
		),
		simulated("lost-dropped-at-once", "removes a replica with an emptied disk from the ISR as soon as it registers",
			Edit{registerGo, `
		change.SetLost, change.Lost = true, after`, `
		change.SetLost, change.Lost = true, after
		if len(p.ISR) > 1 {
			change = meta.PartitionChangeRecord{ISR: filter(p.ISR, func(n model.NodeID) bool { return n != c.Node })}
		}`},
		),
		simulated("epoch-kept-on-removal", "keeps the leader epoch when a reassignment removes a replica",
			Edit{reassignGo, `if dropped && p.Leader != model.NoNode {`, `if dropped && false {`},
		),
		simulated("throttle-starves-isr", "applies the replication throttle to ISR members too",
			Edit{replicaDir + "/outside.go", `
	p := &r.lead.pending
	return !r.view.Members[i].InSync && !(p.open && p.members.has(i))`, `
	return true`},
		),
	}
}

// handovers returns the mistakes in keeping what is acknowledged with acks=1 through planned work.
func handovers() []Mistake {
	return []Mistake{
		simulated("handover-drops-acknowledged", "hands over to a replica that lacks what the former leader has acknowledged",
			Edit{electionRulesGo, `case t.former == nil, e.keepsAcknowledged(`, `case true, e.keepsAcknowledged(`},
		),
		simulated("acknowledged-beside-down-follower", "acknowledges with acks=1 what no follower has, while all are down or it stops",
			Edit{replicaDir + "/handover.go", `case r.needsMajority():`, `case false:`},
		),
	}
}

// followers returns the mistakes in what a follower appends, persists and truncates.
func followers() []Mistake {
	return []Mistake{
		simulated("normal-not-persisted", "keeps the normal epoch in memory only",
			Edit{simDir + "/partitions.go", `d.normal[i] = epoch`, ``},
			Edit{"internal/testkit/explore/broker.go", `s.normal = o.epoch`, ``},
		),
		simulated("normal-at-truncation", "makes a follower normal before it has the log that its leader was elected with",
			Edit{followerGo, `complete := r.durable >= r.follow.electedEnd`, `complete := true`},
		),
		simulated("promise-broken", "accepts records from the leader of an older epoch",
			Edit{replicaGo, `
	case newEpoch && v.Leader == model.NoNode:
		r.becomeIdle()`, `
	case newEpoch && v.Leader == model.NoNode:`},
			Edit{replicaGo, `if m.Epoch < r.view.LeaderEpoch {`, `if false {`},
		),
		simulated("stale-stream-accepted", "accepts messages of a replication stream that has been replaced",
			Edit{leaderGo, `!p.agreed || m.Stream != p.stream {`, `!p.agreed {`},
			Edit{followerGo, `m.Epoch != f.epoch || m.Stream != f.stream {`, `m.Epoch != f.epoch {`},
		),
		simulated("truncate-to-hw", "truncates to the high watermark, not to where the logs diverge (KIP-101)",
			Edit{replicaDir + "/position.go", `
	if reply.Kind == Agreed {`, `
	if !reply.StartOver {
		reply.Kind, reply.End = Agreed, min(m.HighWatermark, r.log.EndOffset())
	}
	if reply.Kind == Agreed {`},
		),
		simulated("newer-epoch-appended", "appends batches of an epoch newer than the stream's",
			Edit{followerGo, `if m.NewestEpoch > m.Epoch {`, `if false {`},
		),
		simulated("gap-appended", "appends a batch that does not follow the end of the log",
			Edit{followerGo, `case m.End > end:`, `case m.End > end && !batches:`},
		),
		simulated("epoch-start-not-recorded", "does not record the start offset of a leader epoch",
			Edit{leaderGo, `r.emit(Effect{Kind: StartEpoch, Epoch: epoch})`, ``},
		),
		simulated("mark-kept-at-cut", "keeps a follower's high watermark when its log is truncated below it",
			Edit{followerGo, `r.hw, r.committedBefore = min(r.hw, end), `, `r.committedBefore = `},
		),
	}
}

// clients returns the mistakes in serving producers and consumers.
func clients() []Mistake {
	return []Mistake{
		simulated("lease-ignored", "serves clients after the lease from the controller has expired",
			Edit{replicaDir + "/lease.go", `return now.Before(l.until)`, `return true`},
		),
		simulated("backed-by-a-minority", "serves without the controller although no majority of the ISR backs it",
			Edit{backingGo, `return ends[len(ends)-isr.Majority(len(ends))]`, `return ends[len(ends)-isr.Majority(1)]`},
		),
		tested("backed-in-any-epoch", "takes any broker that answers for a backer, whichever leader that follows",
			replicaDir, "TestABackerBacksOnlyWhatItsMetadataHas", Edit{backingGo, `from != nil && from.backs[l] {`, `from != nil {`},
		),
		tested("backed-by-the-current-isr", "serves with the backing of the current ISR alone while an ISR change is pending",
			exploreDir, "TestBackingIsSearchedToItsEnd",
			Edit{backingGo, `if p := &r.lead.pending; p.open {`, `if p := &r.lead.pending; false {`},
		),
		simulated("promise-not-kept", "answers in an election while it backs the former leader",
			Edit{promisesGo, `p.LeaderEpoch < election.Epoch && given.until.After(until) {`, `false {`},
		),
		tested("promise-forgotten", "answers in an election at once after a restart",
			exploreDir, "TestBackingIsSearchedToItsEnd",
			Edit{promisesGo, `until = s.forgottenUntil`, `_ = s.forgottenUntil`},
		),
		tested("promise-returned-early", "takes each request of a leader as the return of its earlier promises",
			exploreDir, "TestBackingIsSearchedToItsEnd",
			Edit{promisesGo, `p.round < r.ReliesOn`, `p.round < r.Round`},
		),
		simulated("read-above-hw", "lets consumers read above the high watermark",
			Edit{simDir + "/serve.go", `hw := h.machine.HighWatermark()`, `hw := h.log.EndOffset()`},
		),
		simulated("sequence-window-of-one", "remembers one batch per producer, not five (KIP-98)",
			Edit{producersDir + "/producer.go", `p.contiguous = min(p.contiguous+int64(s.offsetDelta)+1, contiguousMax)`,
				`p.windowLen, p.contiguous = 0, int64(s.offsetDelta)+1`},
		),
	}
}
