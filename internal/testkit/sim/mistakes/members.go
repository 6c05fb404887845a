package mistakes

const (
	inflightDir   = "internal/coordinator/share/inflight"
	sharestateDir = "internal/coordinator/sharestate"
)

// inGroups returns a mistake that only simulator runs with a group can find.
func inGroups(name, what string, edits ...Edit) Mistake {
	return Mistake{Name: name, What: what, Edits: edits, Groups: true}
}

// members returns the mistakes in assigning partitions and tasks to group members, and in fencing their offset commits.
func members() []Mistake {
	return []Mistake{
		inGroups("unreleased-partition-given", "assigns a partition that another member has not released",
			Edit{groupDir + "/consumer_reconcile.go", `owner != nil && owner != m`, `owner != nil && false`},
		),
		inGroups("silence-revokes", "treats a heartbeat that omits the owned partitions as releasing them",
			Edit{groupDir + "/consumer_reconcile.go", `owned == nil || slices`, `slices`},
		),
		inGroups("upgrade-forgets-owners", "converts a classic group as if its members had no assignment",
			Edit{groupDir + "/migration.go", `take(m, assigned)`, `take(m, assigned[:0])`},
		),
		inGroups("expelled-member-commits", "accepts offset commits from a member that was removed from the group",
			Edit{groupDir + "/managed_offsets.go", `case epoch < 0 && g.empty():`, `case m == nil:`},
		),
		inGroups("stale-epoch-commits", "accepts offset commits of an earlier member epoch for a partition that has moved",
			Edit{groupDir + "/consumer_offsets.go", `return ok && h.since <= epoch`, `return !ok || h.since <= epoch`},
		),
		inGroups("sessions-not-resumed", "does not start the members' timeouts when a new coordinator loads a group",
			Edit{groupDir + "/consumer_members.go", `
		c.renewSession(now, m)
		c.setRevocationTimeout(now, m.id, m.state, m.rebalanceTimeout)`, ``},
		),
		inGroups("new-partitions-unseen", "assigns added partitions only when a member joins or leaves",
			Edit{groupDir + "/consumer_target.go", `if v.hash == c.hash {`, `if true {`},
		),
		inGroups("no-partitions-no-bytes", "sends a classic member without partitions an assignment that it cannot parse",
			Edit{groupDir + "/consumer_protocol.go", `return a.AppendTo(nil)`, `if len(a.Topics) == 0 {
		return nil
	}
	return a.AppendTo(nil)`},
		),
		inGroups("running-task-given", "assigns a Streams member an active task that another member still runs",
			Edit{groupDir + "/streams_reconcile.go", `role == tasks.Active && runs)`, `false && runs)`},
		),
		inGroups("moved-task-commits", "accepts offset commits of an earlier member epoch for a task that has moved",
			Edit{groupDir + "/streams_offsets.go", `return runs && since <= epoch`, `return !runs || since <= epoch`},
		),
	}
}

// shareGroups returns the mistakes in delivering records to share groups.
func shareGroups() []Mistake {
	return []Mistake{
		inGroups("accept-told-unstored", "answers an acknowledgement before it is stored",
			Edit{inflightDir + "/acknowledge.go", `return w.latest, nil`, `return 0, nil`},
		),
		inGroups("deposed-confirms-deposed", "confirms a share partition's leader without a write, which a stale coordinator can do too",
			Edit{sharestateDir + "/progress.go", `
	next.changed = merge(`, `
	if next.Start == e.Start && len(change.Batches) == 0 {
		return Result{State: next.summary()}
	}
	next.changed = merge(`},
		),
		inGroups("share-updates-dropped", "keeps only the snapshots of a share partition's state",
			Edit{sharestateDir + "/states.go", `e.apply(read.State)`, ``},
		),
		inGroups("deposed-leader-delivers", "delivers records without confirming that it is still the leader",
			Edit{inflightDir + "/writes.go", ` && at.Sub(w.confirmed) < deliveryLease`, ``},
		),
		inGroups("foreign-lock-released", "lets a member whose lock has expired release the next member's lock",
			Edit{inflightDir + "/acknowledge.go", `.owner != member {`, `.owner == "" {`},
		),
		inGroups("start-passes-locks", "stores a start offset beyond records that members have acquired",
			Edit{inflightDir + "/writes.go", `Start: w.start}`, `Start: w.end}`},
		),
		inGroups("dead-letter-skipped", "finishes a record before it is written to the dead-letter topic",
			Edit{inflightDir + "/window.go", `f.state == sharestate.Acknowledged || f.state == sharestate.Archived`,
				`f.state != sharestate.Available`},
		),
	}
}
