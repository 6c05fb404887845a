package lifecycle

// Plan is what a node has to do about a replica, in the order of the fields. If a step fails, an assigned replica stays offline.
type Plan struct {
	// ForgetEpoch removes the normal epoch durably, before the log goes. An epoch without its log would count as a loss.
	ForgetEpoch bool
	Log         LogStep
	Kept        KeptStep
	// DropEpoch removes the normal epoch after the log has gone. Until then it shows that the log is this node's own.
	DropEpoch bool
	// Loss is the loss that remains. Report has the controller told of it, which marks the replica as lost in a new leader epoch.
	Loss    Loss
	Report  bool
	Outcome Outcome
}

// LogStep is what happens to the directory that has the partition's name. All but LeaveLog take an open log out of service first.
type LogStep uint8

// The values of LogStep.
const (
	LeaveLog LogStep = iota
	Close
	// Relabel writes the topic's id into the directory again.
	Relabel
	Delete
	SoftDelete
	// SetAsideStray renames a log that this node has had in service, and no longer needs. It expires.
	SetAsideStray
	// SetAsideForeign renames a directory of unknown origin whose name is needed. It does not expire: an operator may have put it there.
	SetAsideForeign
	// SetAsideDamaged sets aside a log that is about to be copied again, or only its segments from the damage on.
	SetAsideDamaged
)

// KeptStep is what happens to the soft-deleted directory.
type KeptStep uint8

// The values of KeptStep.
const (
	LeaveKept KeptStep = iota
	Purge
	Undelete
)

// Outcome is the state that a Plan ends in.
type Outcome uint8

// The values of Outcome.
const (
	// Gone means that the node serves no such replica, and has no log under its name.
	Gone Outcome = iota
	// Unclaimed means that a log which no topic claims stays where it is.
	Unclaimed
	// Offline means that the replica stays closed, and so out of elections, because of Plan.Loss.
	Offline
	// Create makes or labels the directory, forgets what the node has recorded about the log, and then does as Serve.
	Create
	// Serve opens the log unless it is open, and gives it its role. If opening shows a loss, the caller makes a new plan with it.
	Serve
)

// Decide returns the plan for a replica.
func Decide(f Facts) Plan {
	switch f.Claim {
	case Assigned:
		return planAssigned(f)
	case SoftDeleted:
		if f.Log.labelled() {
			return Plan{Log: SoftDelete}
		}
		return Plan{}
	case Unknown, Elsewhere:
	}
	return planReleased(f)
}

// planReleased plans for a replica that the node should not have.
func planReleased(f Facts) Plan {
	var p Plan
	if f.Kept != NotKept {
		p.Kept = Purge // the metadata has recorded the deletion, and now the end of the grace period
	}
	switch {
	case !f.Log.labelled():
	case f.WasAssigned:
		p.Log = Delete
	case f.Claim == Elsewhere:
		p.ForgetEpoch, p.Log = f.HasEpoch, SetAsideStray
		return p
	case f.HasEpoch:
		p.Log = SetAsideStray // most likely it was deleted while the node was down, but nothing proves that
	case f.NameWanted:
		p.Log = SetAsideForeign
	default:
		p.Outcome = Unclaimed
	}
	p.DropEpoch = f.HasEpoch
	return p
}

// planAssigned plans for a replica that the node should have.
func planAssigned(f Facts) Plan {
	var p Plan
	p.dropEarlierCopies(&f)
	p.findLog(&f)
	p.Loss = f.Loss
	if f.Loss == OfLeader && (f.LossEpochOver || !f.Trusted) || f.Loss == Incomplete && !f.Trusted {
		p.Loss = NoLoss // the refused leader is gone, or nobody counts on the records any more
	}
	if p.Loss == NoLoss && isMissing(&f) {
		p.Loss = Incomplete
	}
	switch {
	case p.Loss == NoLoss, p.Loss == OfLeader:
	case !f.Trusted && f.Led && f.LossEpochOver:
		p.replace(&f)
	default:
		p.Report = f.Trusted || f.Led
	}
	p.conclude(&f)
	return p
}

// dropEarlierCopies removes what belongs to an earlier copy of the topic, from the disk and from f.
func (p *Plan) dropEarlierCopies(f *Facts) {
	if f.Earlier || f.Kept == KeptEarlier && !f.Log.labelled() {
		p.ForgetEpoch, f.HasEpoch, f.Loss = f.HasEpoch, false, NoLoss
		if f.Log.labelled() {
			p.Log, f.Log = SetAsideStray, NoLog
		}
	}
	if f.Kept == KeptEarlier {
		p.Kept, f.Kept = Purge, NotKept
	}
}

// findLog brings a log into place that is soft-deleted or has lost its label, and updates f.
func (p *Plan) findLog(f *Facts) {
	switch {
	case f.Log.labelled():
	case f.Undeleted && f.Kept == KeptWhole:
		if f.Log != NoLog {
			p.Log = SetAsideForeign
		}
		p.Kept, f.Kept, f.Log = Undelete, NotKept, Closed
	case f.HasEpoch && (f.Log == Unlabelled || f.Log == Mislabelled): // this node has made a directory of that name
		p.Log, f.Log = Relabel, Closed
	case f.Log == Mislabelled:
		f.Loss = Unusable
	}
}

// isMissing reports whether an election would rely on a log that is gone. Declaring a disk lost gives up the logs that were in
// service, but not one that an undelete counts on, unless the object store can refill it.
func isMissing(f *Facts) bool {
	refills := f.OnlyWithRemote && f.Kept == NotKept
	givenUp := f.DiskLost && (!f.Unused || refills)
	return !f.Log.labelled() && f.HasEpoch && f.Trusted && !givenUp
}

// replace gives up a damaged log, so that the replica begins anew, and updates f.
func (p *Plan) replace(f *Facts) {
	p.Loss = NoLoss
	switch {
	case p.Kept == Undelete: // the damage was in another directory
	case f.Log != NoLog:
		// The segments before the damage may stay. With the old epoch they would win an unclean election against a whole log.
		p.ForgetEpoch, p.Log, f.Log = p.ForgetEpoch || f.HasEpoch, SetAsideDamaged, NoLog
	}
}

// conclude sets the outcome, and the steps that it needs.
func (p *Plan) conclude(f *Facts) {
	switch {
	case p.Loss == Incomplete, p.Loss == Unusable, p.Loss != NoLoss && !f.Log.labelled():
		p.Outcome = Offline
	case f.Log.labelled():
		p.Outcome = Serve
	default:
		p.Outcome = Create
		if f.Undeleted && f.Kept == KeptBroken {
			p.Kept = Purge
		}
	}
	if f.Log == Failed || f.Log == Open && p.Outcome == Offline {
		p.Log = Close
	}
}
