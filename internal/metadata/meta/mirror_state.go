package meta

import (
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// MirrorState is the state of a topic in a mirror. Mirror.StateOf reads it, and only a MirrorEvent changes it. Its phase,
// which is all that the partitions' leaders act on, and its owner follow from it.
type MirrorState string

// The states. docs/internals/mirror-states.md is generated from their comments and from the two tables below.
const (
	// StateOutside means that the topic does not belong to the mirror.
	StateOutside MirrorState = "outside"
	// StateFollowing means that the topic is a read-only copy. The mirror keeps it up to date, unless copying is paused or has halted.
	StateFollowing MirrorState = "following"
	// StatePromoting means that a promotion has stopped the copying, and has changed nothing in the topic yet.
	StatePromoting MirrorState = "promoting"
	// StateFailingOver means that a failover has stopped the copying, and may have truncated the topic.
	StateFailingOver MirrorState = "failing over"
	// StatePromoted means that a promotion or a failover has made the topic writable here.
	StatePromoted MirrorState = "promoted"
	// StateReversing means that a reversal has begun, and may already be sending records to the old side. The topic is still writable
	// here.
	StateReversing MirrorState = "reversing"
	// StateReversed means that a reversal to chronik is complete, and the old side copies the topic from here. If this cluster is itself
	// the old side, the state means that the reversal was cancelled.
	StateReversed MirrorState = "reversed"
	// StateTakenBack means that the old side has promoted the topic after a reversal, so the topic here is outdated.
	StateTakenBack MirrorState = "taken back"
	// StateReceiving means that this cluster is the old side of a reversal. The topic takes no writes. Next, the reversal truncates the
	// records that the other cluster never got.
	StateReceiving MirrorState = "receiving"
	// StateClosed means that a reversal to Kafka has stopped writes to the topic, and produces the last records to Kafka.
	StateClosed MirrorState = "closed"
	// StateReturned means that a reversal to Kafka is complete. Kafka has all records of the topic, which stays closed here.
	StateReturned MirrorState = "returned"
	// StateDrillFollowing means that a drill is just beginning or has almost ended, and the mirror is copying the topic as usual. The
	// topic cannot be deleted or reconfigured.
	StateDrillFollowing MirrorState = "drill: following"
	// StateDrillStarting means that the drill's failover has stopped the copying, and is in progress.
	StateDrillStarting MirrorState = "drill: starting"
	// StateDrilling means that the topic takes a drill's writes, which will be discarded.
	StateDrilling MirrorState = "drill: writable"
	// StateDrillClosed means that the drill is ending, and waits for its open transactions.
	StateDrillClosed MirrorState = "drill: closed"
	// StateDrillUndoing means that the drill's records and commits are being discarded.
	StateDrillUndoing MirrorState = "drill: undoing"
)

// The owners of a topic, as a mirror's status names them.
const (
	ownerSource = "source"
	ownerNobody = "nobody"
	ownerHere   = "here"
)

var mirrorStates = map[MirrorState]struct {
	phase model.MirrorPhase
	owner string
	drill bool
}{
	StateFollowing:      {model.MirrorFollowing, ownerSource, false},
	StatePromoting:      {model.MirrorHeld, ownerNobody, false},
	StateFailingOver:    {model.MirrorHeld, ownerNobody, false},
	StatePromoted:       {model.MirrorPromoted, ownerHere, false},
	StateReversing:      {model.MirrorPromoted, ownerHere, false},
	StateReversed:       {model.MirrorPromoted, ownerHere, false},
	StateTakenBack:      {model.MirrorPromoted, ownerSource, false},
	StateReceiving:      {model.MirrorHeld, ownerNobody, false},
	StateClosed:         {model.MirrorClosed, ownerNobody, false},
	StateReturned:       {model.MirrorClosed, ownerSource, false},
	StateDrillFollowing: {model.MirrorFollowing, ownerSource, true},
	StateDrillStarting:  {model.MirrorHeld, ownerNobody, true},
	StateDrilling:       {model.MirrorPromoted, ownerSource, true},
	StateDrillClosed:    {model.MirrorClosed, ownerNobody, true},
	StateDrillUndoing:   {model.MirrorHeld, ownerNobody, true},
}

// Phase returns the phase of a topic in this state, or 0 for StateOutside.
func (s MirrorState) Phase() model.MirrorPhase { return mirrorStates[s].phase }

// Owner returns the side whose writes to the topic count: "source", "here" or "nobody".
func (s MirrorState) Owner() string { return mirrorStates[s].owner }

// InDrill reports whether the topic is in a drill. It still belongs to the source: its records below MirroredLog.End must
// stay as they are, and the rest is discarded.
func (s MirrorState) InDrill() bool { return mirrorStates[s].drill }

// In reports whether s is one of the states.
func (s MirrorState) In(states ...MirrorState) bool { return slices.Contains(states, s) }

// StateOf returns the state of a topic, which may be nil, in whichever mirror has it.
func (i *Image) StateOf(t *Topic) MirrorState {
	if t == nil || t.Mirror == nil {
		return StateOutside
	}
	return i.Mirrors.ByName(t.Mirror.Name).StateOf(t)
}

// MirrorEvent is a step of a command that changes the state of topics.
type MirrorEvent string

// The events.
const (
	EventBeginPromotion MirrorEvent = "begin promotion"
	EventAbortPromotion MirrorEvent = "abort promotion"
	EventPromote        MirrorEvent = "promote"
	EventBeginFailover  MirrorEvent = "begin failover"
	EventAbortFailover  MirrorEvent = "abort failover"
	EventFailOver       MirrorEvent = "fail over"
	EventBeginReversal  MirrorEvent = "begin reversal"
	EventClose          MirrorEvent = "close"
	EventFinishReversal MirrorEvent = "finish reversal"
	EventReopen         MirrorEvent = "reopen"
	EventSourceOwns     MirrorEvent = "source owns"
	EventSourceFollows  MirrorEvent = "source follows"
	EventReceive        MirrorEvent = "receive"
	EventRelease        MirrorEvent = "release"
	EventFollow         MirrorEvent = "follow"
	EventBeginDrill     MirrorEvent = "begin drill"
	EventUndoDrill      MirrorEvent = "undo drill"
	EventEndDrill       MirrorEvent = "end drill"
)

// mirrorTransitions has, for each event, the states that it accepts, each with the state that follows.
//
// Invariant: a topic that follows becomes writable, and a writable one follows again, only by way of a held state.
var mirrorTransitions = map[MirrorEvent]map[MirrorState]MirrorState{
	EventBeginPromotion: {StateFollowing: StatePromoting},
	EventAbortPromotion: {StatePromoting: StateFollowing},
	EventPromote:        {StatePromoting: StatePromoted},

	EventBeginFailover: {
		StateFollowing: StateFailingOver, StatePromoting: StateFailingOver, StateReceiving: StateFailingOver,
		StateDrillFollowing: StateDrillStarting,
	},
	EventAbortFailover: {StateFailingOver: StateFollowing, StateDrillStarting: StateDrillFollowing},
	EventFailOver:      {StateFailingOver: StatePromoted, StateDrillStarting: StateDrilling},

	// At the cluster that a reversal leaves. A topic that was created since the promotion joins the mirror.
	EventBeginReversal: {
		StateOutside: StateReversing, StatePromoted: StateReversing,
		StateReversed: StateReversed, StateTakenBack: StateTakenBack, StateClosed: StateClosed, StateReturned: StateReturned,
	},
	EventClose: {
		StateOutside: StateClosed, StatePromoted: StateClosed, StateReversing: StateClosed, StateReversed: StateClosed,
		StateTakenBack: StateClosed, StateReturned: StateReturned, StateDrilling: StateDrillClosed,
	},
	EventFinishReversal: {StateReversing: StateReversed, StateTakenBack: StateTakenBack, StateClosed: StateReturned},
	EventReopen: {
		StateReversing: StatePromoted, StateReversed: StatePromoted, StateTakenBack: StatePromoted,
		StateClosed: StatePromoted, StateReturned: StatePromoted,
	},
	EventSourceOwns:    {StateReversed: StateTakenBack},
	EventSourceFollows: {StateTakenBack: StateReversed},

	// At the old side of a reversal.
	EventReceive: {
		StateOutside: StateReceiving, StatePromoted: StateReceiving, StateReversing: StateReceiving, StateReversed: StateReceiving,
		StateTakenBack: StateReceiving, StatePromoting: StateReceiving, StateFailingOver: StateReceiving, StateFollowing: StateFollowing,
	},
	EventRelease: {StateReceiving: StateReversed},
	EventFollow:  {StateReceiving: StateFollowing, StateDrillUndoing: StateDrillFollowing},

	EventBeginDrill: {StateFollowing: StateDrillFollowing, StateDrillStarting: StateDrillStarting, StateDrilling: StateDrilling},
	EventUndoDrill:  {StateDrillClosed: StateDrillUndoing},
	EventEndDrill:   {StateDrillFollowing: StateFollowing},
}

// After returns the state that follows an event, and whether the event is allowed. A state to which the event leads stays
// as it is, so that every step can be repeated.
func (s MirrorState) After(e MirrorEvent) (next MirrorState, ok bool) {
	if next, ok := mirrorTransitions[e][s]; ok {
		return next, true
	}
	return s, slices.Contains(slices.Collect(maps.Values(mirrorTransitions[e])), s)
}
