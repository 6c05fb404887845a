package mistakes

const (
	inflightDir   = "internal/share/inflight/"
	sharestateDir = "internal/coordinator/sharestate/"
)

func inGroups(name, what string, edits ...Edit) Mistake {
	return Mistake{Name: name, What: what, Edits: edits, Groups: true}
}

// members are mistakes in who owns a partition or a task, and in who may commit for it.
func members() []Mistake {
	return []Mistake{
		inGroups("unreleased-partition-given", "gives a member a partition that another has not given up",
			Edit{groupDir + "/consumer_reconcile.go", `owner != nil && owner != m`, `owner != nil && false`},
		),
		inGroups("silence-revokes", "takes a heartbeat that names no partitions for one that has given them up",
			Edit{groupDir + "/consumer_reconcile.go", `owned == nil || slices`, `slices`},
		),
		inGroups("upgrade-forgets-owners", "converts a classic group as if its members had no assignment",
			Edit{groupDir + "/migration.go", `take(m, assigned)`, `take(m, assigned[:0])`},
		),
		inGroups("expelled-member-commits", "takes offsets from a member that is not in the group any more",
			Edit{groupDir + "/managed_offsets.go", `case epoch < 0 && g.empty():`, `case m == nil:`},
		),
		inGroups("stale-epoch-commits", "takes offsets of an earlier epoch for a partition that has moved since",
			Edit{groupDir + "/consumer_offsets.go", `return ok && h.since <= epoch`, `return !ok || h.since <= epoch`},
		),
		inGroups("sessions-not-resumed", "never misses a member that has died under an earlier coordinator",
			Edit{groupDir + "/consumer_members.go", `
		c.renew(now, m)
		c.awaitRevocation(now, m)`, ``},
		),
		inGroups("new-partitions-unseen", "assigns partitions that were added only when a member comes or goes",
			Edit{groupDir + "/consumer_target.go", `if v.hash == c.hash {`, `if true {`},
		),
		inGroups("no-partitions-no-bytes", "gives a classic member without partitions an assignment that it cannot read",
			Edit{groupDir + "/embedded.go", `return a.AppendTo(nil)`, `if len(a.Topics) == 0 {
		return nil
	}
	return a.AppendTo(nil)`},
		),
		inGroups("running-task-given", "gives a Streams member an active task that another still runs",
			Edit{groupDir + "/streams_reconcile.go", `role == tasks.Active && runs)`, `false && runs)`},
		),
		inGroups("moved-task-commits", "takes offsets of an earlier epoch for a task that has moved since",
			Edit{groupDir + "/streams_offsets.go", `return runs && since <= epoch`, `return !runs || since <= epoch`},
		),
	}
}

// queues are mistakes in which records a share group gets.
func queues() []Mistake {
	return []Mistake{
		inGroups("accept-told-unstored", "answers an acknowledgement before it is stored",
			Edit{inflightDir + "acknowledge.go", `return w.latest, nil`, `return 0, nil`},
		),
		inGroups("deposed-confirms-deposed", "confirms a share partition's leader without a record, as a deposed coordinator can",
			Edit{sharestateDir + "progress.go", `
	next.changed = merge(`, `
	if next.Start == e.Start && len(change.Batches) == 0 {
		return Result{State: next.summary()}
	}
	next.changed = merge(`},
		),
		inGroups("share-updates-dropped", "keeps only the snapshots of a share partition's state",
			Edit{sharestateDir + "states.go", `e.apply(read.State)`, ``},
		),
		inGroups("deposed-leader-delivers", "delivers records without making sure that it still leads",
			Edit{inflightDir + "writes.go", ` && at.Sub(w.confirmed) < confirmedMax`, ``},
		),
		inGroups("foreign-lock-released", "lets a member whose lock has expired release the next holder's",
			Edit{inflightDir + "acknowledge.go", `.owner != member {`, `.owner == "" {`},
		),
		inGroups("start-passes-locks", "stores a start beyond records that members still hold",
			Edit{inflightDir + "writes.go", `Start: w.start}`, `Start: w.end}`},
		),
		inGroups("dead-letter-skipped", "is done with a record before the dead-letter topic has it",
			Edit{inflightDir + "window.go", `f.state == sharestate.Acknowledged || f.state == sharestate.Archived`, `f.state != sharestate.Available`},
		),
	}
}
