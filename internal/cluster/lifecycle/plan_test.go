package lifecycle

import (
	"iter"
	"testing"
)

// allFacts yields every combination of facts, also those that cannot occur.
func allFacts() iter.Seq[Facts] {
	return func(yield func(Facts) bool) {
		var f Facts
		flags := []*bool{
			&f.Trusted, &f.Led, &f.Undeleted, &f.Unused, &f.OnlyWithRemote, &f.NameWanted, &f.HasEpoch, &f.Earlier, &f.DiskLost,
			&f.WasAssigned, &f.LossEpochOver,
		}
		const claims, logs, kepts, losses = int(Assigned) + 1, int(Failed) + 1, int(KeptEarlier) + 1, int(OfLeader) + 1
		for n := range claims * logs * kepts * losses << len(flags) {
			for _, flag := range flags {
				*flag, n = n&1 == 1, n>>1
			}
			f.Claim, f.Log, f.Kept, f.Loss = Claim(n%claims), Log(n/claims%logs), Kept(n/claims/logs%kepts), Loss(n/claims/logs/kepts)
			if !yield(f) {
				return
			}
		}
	}
}

// after returns the facts once a plan is carried out, and opening the log has shown no loss.
func after(f Facts, p Plan) Facts {
	f.HasEpoch = f.HasEpoch && !p.ForgetEpoch && !p.DropEpoch && p.Outcome != Create
	switch p.Log {
	case LeaveLog:
	case Close, Relabel:
		f.Log = Closed
	case SoftDelete:
		f.Log, f.Kept = NoLog, KeptWhole
	case Delete, SetAsideStray, SetAsideForeign, SetAsideDamaged:
		f.Log = NoLog
	}
	if p.Kept != LeaveKept {
		f.Kept = NotKept
	}
	if p.Kept == Undelete {
		f.Log = Closed
	}
	if p.Outcome == Create || p.Outcome == Serve {
		f.Log = Open
	}
	f.Loss, f.Earlier, f.WasAssigned = p.Loss, false, f.Claim == Assigned
	return f
}

func TestEveryCombinationKeepsTheInvariants(t *testing.T) {
	outcomes, steps := make(map[Outcome]int), make(map[LogStep]int)
	for f := range allFacts() {
		p := Decide(f)
		outcomes[p.Outcome]++
		steps[p.Log]++
		check := func(holds bool, invariant string) {
			if !holds {
				t.Fatalf("%s\nfacts %+v\nplan  %+v", invariant, f, p)
			}
		}
		assigned, serves := f.Claim == Assigned, p.Outcome == Create || p.Outcome == Serve
		earlier := f.Earlier || f.Kept == KeptEarlier && !f.Log.labelled()
		check(assigned == (serves || p.Outcome == Offline), "exactly the assigned replicas are served or offline")
		check(p.Log != Delete || f.WasAssigned && (f.Claim == Unknown || f.Claim == Elsewhere), "only a witnessed removal deletes a log")
		check(f.Claim != SoftDeleted || p == Plan{} || p == Plan{Log: SoftDelete}, "a soft-deleted topic loses nothing")
		check(p.Kept != Purge || !assigned || f.Kept != KeptWhole, "an assigned replica's whole soft-deleted log is never purged")
		check(p.Log != SetAsideStray || f.HasEpoch || f.Claim == Elsewhere || f.Earlier, "only what this cluster has made expires")
		check(p.Log != SetAsideDamaged || !f.Trusted && f.Led && f.LossEpochOver, "a damaged log stays until another replica leads")
		check(p.Log != SetAsideDamaged || p.ForgetEpoch || !f.HasEpoch, "no normal epoch vouches for what is left of a damaged log")
		check(p.Outcome != Create || !f.Trusted || !f.HasEpoch || f.DiskLost || earlier, "a trusted replica does not begin empty")
		check(!serves || !f.Trusted || earlier || f.Loss != Incomplete && f.Loss != Unusable, "a trusted replica serves only a complete log")
		check(p.Outcome != Offline || p.Loss != NoLoss, "an offline replica has a loss, which raises an alarm")
		check(p.Outcome != Offline || p.Loss == OfLeader || p.Report || !f.Trusted, "the controller hears of a trusted replica's loss")
		check(p.Outcome != Offline || f.Trusted || !f.Led || !f.LossEpochOver, "a replica that can be copied again does not stay offline")
		check(!assigned || !f.Earlier || !f.Log.labelled() || p.Log == SetAsideStray, "an earlier copy is never served")
		check(p.Kept != Undelete || f.Log == NoLog || p.Log == SetAsideForeign || p.Log == SetAsideStray, "an undelete finds its name free")
		harmless := assigned && f.Log == Open && f.Loss == NoLoss && !f.Earlier && f.Kept != KeptEarlier
		check(!harmless || p == Plan{Outcome: Serve}, "a sound log in service is left alone")

		next := after(f, p)
		check(assigned || !next.Log.labelled() || p.Outcome == Unclaimed, "a log that is not assigned leaves its name, or is shown")
		again := Decide(next)
		check(again.Log == LeaveLog && again.Kept == LeaveKept && !again.ForgetEpoch && again.Outcome != Create, "a second plan changes nothing")
	}
	if len(outcomes) != int(Serve)+1 || len(steps) != int(SetAsideDamaged)+1 {
		t.Errorf("not all plans occur: outcomes %v, steps %v", outcomes, steps)
	}
}

func TestOrdinaryCases(t *testing.T) {
	for name, c := range map[string]struct {
		facts Facts
		want  Plan
	}{
		"a new partition":                      {Facts{Claim: Assigned, Trusted: true, Led: true}, Plan{Outcome: Create}},
		"a restart":                            {Facts{Claim: Assigned, Trusted: true, Log: Closed, HasEpoch: true}, Plan{Outcome: Serve}},
		"a crash while the directory was made": {Facts{Claim: Assigned, Trusted: true, Log: Blank}, Plan{Outcome: Create}},
		"a missing directory": {
			Facts{Claim: Assigned, Trusted: true, HasEpoch: true}, Plan{Loss: Incomplete, Report: true, Outcome: Offline},
		},
		"the same once it is marked": {Facts{Claim: Assigned, HasEpoch: true, Loss: Incomplete}, Plan{Outcome: Create}},
		"a lost label":               {Facts{Claim: Assigned, Trusted: true, Log: Unlabelled, HasEpoch: true}, Plan{Log: Relabel, Outcome: Serve}},
		"damage without another replica": {
			Facts{Claim: Assigned, Trusted: true, Led: true, Log: Open, Loss: PartlyUnreadable},
			Plan{Loss: PartlyUnreadable, Report: true, Outcome: Serve},
		},
		"an undelete": {
			Facts{Claim: Assigned, Trusted: true, Undeleted: true, Unused: true, Kept: KeptWhole, HasEpoch: true},
			Plan{Kept: Undelete, Outcome: Serve},
		},
		"a deletion":                    {Facts{Log: Open, HasEpoch: true, WasAssigned: true}, Plan{Log: Delete, DropEpoch: true}},
		"a deletion of an offline log":  {Facts{Log: Closed, HasEpoch: true, WasAssigned: true}, Plan{Log: Delete, DropEpoch: true}},
		"a deletion while it was down":  {Facts{Log: Closed, HasEpoch: true}, Plan{Log: SetAsideStray, DropEpoch: true}},
		"an operator's copy of a log":   {Facts{Log: Closed}, Plan{Outcome: Unclaimed}},
		"an operator's other directory": {Facts{Log: Blank}, Plan{}},
	} {
		if got := Decide(c.facts); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOnlyAReplicaInDoubtWaitsForTheStore(t *testing.T) {
	var e Election
	flags := []*bool{&e.Elected, &e.HandedOver, &e.Unclean, &e.Alone, &e.HasEpoch, &e.HasHoles, &e.Due, &e.HasRemote, &e.LacksRemote, &e.HasTail}
	for n := range 1 << len(flags) {
		for i, flag := range flags {
			*flag = n>>i&1 == 1
		}
		elected, stored := e.Elected && !e.HandedOver, e.HasRemote || e.HasTail
		intact := !e.Unclean && !e.Due && (!e.Alone || e.HasEpoch && !e.HasHoles && !e.LacksRemote)
		lacks := e.Due || e.Unclean && stored || e.Alone && (e.LacksRemote || e.HasHoles && stored || !e.HasEpoch && e.HasTail)
		if got := NeedsRefill(e); got && (!elected || intact) || !got && elected && lacks {
			t.Fatalf("%+v: %t", e, got)
		}
	}
}
