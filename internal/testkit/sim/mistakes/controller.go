package mistakes

const (
	controllerDir   = "internal/metadata/controller"
	alterISRGo      = controllerDir + "/alter_isr.go"
	electionRulesGo = controllerDir + "/election_rules.go"
	reassignGo      = controllerDir + "/reassign.go"
	registerGo      = controllerDir + "/register_partitions.go"
	uncleanGo       = controllerDir + "/unclean.go"
	outOfSyncGo     = controllerDir + "/elect_uncleanly.go"
	checkGo         = "internal/metadata/meta/check.go"
	stepsGo         = "internal/metadata/quorum/steps.go"
)

// reassignments returns the mistakes in partition reassignment.
func reassignments() []Mistake {
	return []Mistake{
		simulated("drop-before-caught-up", "removes outgoing replicas before the incoming ones are in the ISR",
			Edit{isrGo, `case m.Removing && (!m.InSync || r.view.Replaced):`, `case m.Removing:`},
			Edit{reassignGo, `come := len(without(p.Incoming(), p.ISR)) == 0`, `come := true`},
		),
		simulated("second-move-forgets", "treats replicas being added as original ones when a reassignment replaces another",
			Edit{reassignGo, `
	originals := without(p.Replicas, p.Adding)`, `
	originals := without(p.Replicas, p.Adding)
	if r.Replicas != nil {
		originals = p.Replicas
	}`},
		),
	}
}

// elections returns the mistakes in leader election.
func elections() []Mistake {
	return []Mistake{
		simulated("answer-before-applied", "answers an election query before the new leader epoch is applied",
			Edit{replicaGo, `case applied < r.question, r.role == truncating:`, `case r.role == truncating:`},
		),
		simulated("one-answer-elects", "elects a leader after a single replica has answered",
			Edit{electionRulesGo, `return isr.ElectionAnswers(len(e.inSync()))`, `return 1`},
		),
		simulated("min-insync-in-election", "derives the number of answers that an election needs from the commit quorum",
			Edit{electionRulesGo, `
	return isr.ElectionAnswers(len(e.inSync()))`, `
	n := len(e.inSync())
	minInsync, _ := MinInsync(s.image, e.topic)
	return max(1, n-isr.CommitQuorum(n, minInsync)+1)`},
		),
		simulated("last-record-epoch-compared", "ranks answers by the last record's epoch, not the normal epoch",
			Edit{electionRulesGo, `cmp.Compare(a.NormalEpoch, b.NormalEpoch)`, `cmp.Compare(a.LastEpoch, b.LastEpoch)`},
		),
		simulated("first-in-isr-elected", "elects the first ISR member that has answered, whatever its log holds",
			Edit{electionRulesGo, `range answered[1:] {`, `range answered[:0] {`},
		),
		simulated("first-elected-regardless", "elects the preferred replica on request, whatever its log holds",
			Edit{electionRulesGo, `return more < isr.Majority(len(e.inSync()))`, `return more >= 0`},
		),
		simulated("emptied-disk-answers", "does not mark a replica as Lost whose disk was emptied",
			Edit{registerGo, `emptied := old == nil || old.Directory != c.Directory`, `emptied := false`},
		),
		simulated("unclean-reboot-answers", "does not mark a replica as Lost that may have lost records that were not fsynced",
			Edit{registerGo, `lost := emptied || c.Unclean && mayBeUnsynced(image, old, t)`, `lost := emptied`},
		),
		simulated("old-incarnation-leads", "leaves a leader in place whose process has restarted",
			Edit{registerGo, `
	change.Leader, change.Elect = leaderAfter(p, after, c.Node, c.Fenced)`, `
	change.Leader, change.Elect = leaderAfter(p, after, c.Node, c.Fenced)
	change.Elect = change.Elect && p.Leader != c.Node`},
			Edit{checkGo, `case slices.Contains(p.Lost, p.Leader):`, `case false:`},
			Edit{checkGo, `b == nil || b.Fenced {`, `b == nil {`},
		),
		simulated("unclean-while-clean", "holds an unclean election while a clean one is possible",
			Edit{uncleanGo, `e != nil && !cleanlyElectable(s.image, e.state()) {`, `e != nil {`},
			Edit{uncleanGo, `if cleanlyElectable(s.image, p) {`, `if false {`},
			Edit{electionRulesGo, `len(answered) < len(candidates) && s.waitsFor(now, &e.unclean.answers) || `, ``},
			Edit{outOfSyncGo, `if cleanlyElectable(image, p) {`, `if false {`},
		),
		simulated("unclean-out-of-sync", "elects a replica outside the ISR although an ISR member is available",
			Edit{outOfSyncGo, `if able := electableISR(image, p); len(able) > 0 {`, `if able := electableISR(image, p); false {`},
		),
	}
}

// metadata returns the mistakes in what the metadata quorum persists.
func metadata() []Mistake {
	return []Mistake{
		simulated("snapshot-lacks-lost", "omits the Lost replicas from metadata snapshots",
			Edit{"internal/metadata/meta/snapshot.go", `
		if !yield(&PartitionRecord{`, `
		p.Lost = nil
		if !yield(&PartitionRecord{`},
		),
		simulated("vote-not-synced", "answers a Raft candidate before the vote is durable",
			Edit{stepsGo, stepsBegin, sentFirst("raftpb.MsgVoteResp")},
		),
		simulated("entries-not-synced", "acknowledges metadata entries before they are durable",
			Edit{stepsGo, stepsBegin, sentFirst("raftpb.MsgAppResp")},
		),
	}
}

const stepsBegin = `
	var list []Step`

// sentFirst returns a replacement for stepsBegin that sends Raft messages of one type before the fsync.
func sentFirst(kind string) string {
	return stepsBegin + `
	first := func(m *Message) bool { return m.GetType() == ` + kind + ` }
	if slices.ContainsFunc(rd.Messages, first) {
		early := slices.DeleteFunc(slices.Clone(rd.Messages), func(m *Message) bool { return !first(m) })
		list = append(list, Step{Kind: SendMessages, Messages: early})
		rd.Messages = slices.DeleteFunc(slices.Clone(rd.Messages), first)
	}`
}
