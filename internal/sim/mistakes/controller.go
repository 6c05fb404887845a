package mistakes

const (
	alterISRGo  = "internal/controller/alter_isr.go"
	electionsGo = "internal/controller/elections.go"
	reassignGo  = "internal/controller/reassign.go"
	registerGo  = "internal/controller/register_partitions.go"
	uncleanGo   = "internal/controller/unclean.go"
	outOfSyncGo = "internal/controller/elect_uncleanly.go"
	checkGo     = "internal/meta/check.go"
	stepsGo     = "internal/quorum/steps.go"
)

// moves are mistakes in how a partition gets other replicas.
func moves() []Mistake {
	return []Mistake{
		simulated("drop-before-caught-up", "drops replicas that go before those that come are in sync",
			Edit{isrGo, `case m.Removing && (!m.InSync || r.view.Replaced):`, `case m.Removing:`},
			Edit{reassignGo, `come := len(without(p.Coming(), p.ISR)) == 0`, `come := true`},
		),
		simulated("second-move-forgets", "takes what a move is adding for what was there, when another move takes its place",
			Edit{reassignGo, `
	originals := without(p.Replicas, p.Adding)`, `
	originals := without(p.Replicas, p.Adding)
	if r.Replicas != nil {
		originals = p.Replicas
	}`},
		),
	}
}

// elections are mistakes in who is elected.
func elections() []Mistake {
	return []Mistake{
		simulated("answer-before-applied", "answers an election's question before the epoch is applied",
			Edit{replicaGo, `case applied < r.question, r.role == cutting:`, `case r.role == cutting:`},
		),
		simulated("one-answer-elects", "elects with a single answer",
			Edit{electionsGo, `return isr.ElectionAnswers(len(e.inSync()))`, `return 1`},
		),
		simulated("min-insync-in-election", "counts the answers needed from the commit quorum",
			Edit{electionsGo, `
	return isr.ElectionAnswers(len(e.inSync()))`, `
	n := len(e.inSync())
	minInsync, _ := MinInsync(s.image, e.topic)
	return max(1, n-isr.CommitQuorum(n, minInsync)+1)`},
		),
		simulated("last-record-epoch-compared", "ranks answers by the last record's epoch, not the normal epoch",
			Edit{electionsGo, `cmp.Compare(a.NormalEpoch, b.NormalEpoch)`, `cmp.Compare(a.LastEpoch, b.LastEpoch)`},
		),
		simulated("first-in-isr-elected", "elects the first that answers in ISR order",
			Edit{electionsGo, `range answered[1:] {`, `range answered[:0] {`},
		),
		simulated("first-elected-regardless", "elects the first replica, where that is asked for, whatever it holds",
			Edit{electionsGo, `if more >= isr.Majority(len(e.inSync())) {`, `if more < 0 {`},
		),
		simulated("emptied-disk-answers", "takes a member back whose disk was emptied",
			Edit{registerGo, `emptied := old == nil || old.Directory != c.Directory`, `emptied := false`},
		),
		simulated("unclean-reboot-answers", "takes a member back that may have lost unsynced data",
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
			Edit{uncleanGo, `if len(answered) < len(candidates) && now.Before(patient) {`, `if false {`},
			Edit{outOfSyncGo, `if cleanlyElectable(image, p) {`, `if false {`},
		),
		simulated("unclean-out-of-sync", "elects a replica out of sync, uncleanly, though a member in sync is there",
			Edit{outOfSyncGo, `if able := ableInSync(image, p); len(able) > 0 {`, `if able := ableInSync(image, p); false {`},
		),
	}
}

// metadata are mistakes in what the metadata quorum keeps.
func metadata() []Mistake {
	return []Mistake{
		simulated("snapshot-lacks-lost", "leaves the lost members out of metadata snapshots",
			Edit{"internal/meta/snapshot.go", `
		if !yield(&PartitionRecord{`, `
		p.Lost = nil
		if !yield(&PartitionRecord{`},
		),
		simulated("vote-not-synced", "answers a candidate before the vote is durable",
			Edit{stepsGo, stepsBegin, sentFirst("raftpb.MsgVoteResp")},
		),
		simulated("entries-not-synced", "acknowledges metadata entries before they are durable",
			Edit{stepsGo, stepsBegin, sentFirst("raftpb.MsgAppResp")},
		),
	}
}

const stepsBegin = `
	var list []Step`

// sentFirst has messages of a type leave before anything is synced.
func sentFirst(kind string) string {
	return stepsBegin + `
	first := func(m *Message) bool { return m.GetType() == ` + kind + ` }
	if slices.ContainsFunc(rd.Messages, first) {
		early := slices.DeleteFunc(slices.Clone(rd.Messages), func(m *Message) bool { return !first(m) })
		list = append(list, Step{Kind: SendMessages, Messages: early})
		rd.Messages = slices.DeleteFunc(slices.Clone(rd.Messages), first)
	}`
}
