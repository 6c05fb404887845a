package scripts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// This file is the shell of replica.Lease, replica.Backing and replica.Promises, as package membership is in a broker.

const (
	leaseLength   = sessionTimeout - heartbeatInterval
	roundInterval = leaseLength / 4
)

// permission is why a leader may serve clients, in the words that are printed.
type permission string

const (
	byLease   permission = "serves by the controller's lease"
	byBacking permission = "serves without the controller"
	none      permission = "STOPS SERVING: it has neither lease nor backing"
)

// leases is what a process knows about its own permission to serve, and about that of the leaders which it backs.
type leases struct {
	lease   replica.Lease
	backing replica.Backing
	// overdueAt is when the controller's next answer is overdue, and roundAt when the node next asks for backing. Both are zero before
	// the first answer.
	overdueAt, roundAt time.Time
	// backers has the nodes that have been asked since the controller last answered.
	backers map[model.NodeID]bool
	// permission is the last that was noted, and permittedUntil when that has to be looked at again, or zero.
	permission     permission
	permittedUntil time.Time

	promises replica.Promises
	// told has the last answer to each leader that has asked for backing, as printed.
	told map[model.NodeID]string
	// held is an answer in an election that waits until heldUntil, or nil.
	held      *replica.Answer
	heldUntil time.Time
}

func newLeases(id model.NodeID, started time.Time) leases {
	return leases{
		lease: replica.NewLease(leaseLength), backing: replica.NewBacking(leaseLength), promises: replica.NewPromises(id, started, leaseLength),
		backers: make(map[model.NodeID]bool), told: make(map[model.NodeID]string), permission: byLease,
	}
}

func (n *node) leadership(epoch model.LeaderEpoch) replica.Leadership {
	return replica.Leadership{Topic: n.c.partitionRef().Topic, Epoch: epoch}
}

// heartbeatAnswered renews or ends the lease. Either way the controller is back, so the node returns the promises that it has.
func (n *node) heartbeatAnswered(answer controller.HeartbeatAnswer) {
	if answer.Fenced {
		n.lease.Revoke()
	} else {
		n.lease.Renew(n.c.now)
	}
	n.overdueAt = n.c.now.Add(leaseLength - roundInterval)
	n.roundAt = n.overdueAt
	for _, id := range slices.Sorted(maps.Keys(n.backers)) {
		n.c.printMessage(outcomes, n.id, id, "returns the promises")
		n.requestBacking(n.c.node(id), n.backing.Release(id, n.epoch))
	}
	clear(n.backers)
	n.notePermission()
}

// askRound asks each other unfenced broker for its backing. The verb run prints only the first request to each.
func (n *node) askRound() {
	n.roundAt = n.c.now.Add(roundInterval)
	if _, leads := n.replica.Leads(); !leads {
		return
	}
	for _, other := range n.c.nodes {
		if other == n || n.image.Brokers.ByID(other.id).Fenced {
			continue
		}
		n.c.printMessage(routineIf(n.backers[other.id]), n.id, other.id, "asks for backing")
		n.backers[other.id] = true
		n.requestBacking(other, n.backing.Ask(other.id, n.epoch))
	}
}

func (n *node) requestBacking(backer *node, request replica.BackingRequest) {
	c, sent := n.c, n.c.now
	c.send(n.id, backer.id, func() {
		if backer.replica == nil {
			return
		}
		answer := backer.promises.Give(n.id, request, backer.image, c.now)
		if request.Length == 0 {
			delete(backer.told, n.id)
		} else {
			backer.printBacking(n.id, request, answer)
			c.send(backer.id, n.id, func() { n.backingAnswered(backer, request, sent, answer) })
		}
		backer.releaseAnswer()
	})
}

// printBacking prints an answer to a request for backing. The verb run prints it only if it says something new.
func (n *node) printBacking(leader model.NodeID, request replica.BackingRequest, answer replica.BackingAnswer) {
	text := "backs it no longer: it is fenced"
	switch {
	case !answer.Up:
	case len(answer.Leaderships) > 0:
		text = fmt.Sprintf("backs it in epoch %d, and promises to answer in no election for %s", answer.Leaderships[0].Epoch, request.Length)
	case answer.Index == request.Known:
		text = "answers as before"
	default:
		text = "says that it is not fenced, but backs it in no partition"
	}
	repeats := text == n.told[leader] || answer.Up && answer.Index == request.Known && n.told[leader] != ""
	n.c.printMessage(routineIf(repeats), n.id, leader, text)
	if !repeats {
		n.told[leader] = text
	}
}

func (n *node) backingAnswered(backer *node, request replica.BackingRequest, sent time.Time, answer replica.BackingAnswer) {
	ended := n.backing.Answered(backer.id, request, sent, answer)
	n.notePermission()
	n.acknowledge()
	if ended {
		n.c.printMessage(outcomes, n.id, backer.id, "asks again, which returns the earlier promises")
		n.requestBacking(backer, n.backing.Ask(backer.id, n.epoch))
	}
}

// answer sends the replica's answer in an election, as soon as no promise forbids that.
func (n *node) answer(a replica.Answer) {
	n.held = &a
	n.releaseAnswer()
}

func (n *node) releaseAnswer() {
	if n.held == nil {
		return
	}
	c, epoch, a := n.c, n.epoch, *n.held
	for b := range n.image.Brokers.All() {
		if b.Fenced && !c.isUp(b.ID) && !c.cuts[linkOf(n.id, b.ID)] {
			n.promises.Gone(b.ID, b.Epoch) // its port refuses connections
		}
	}
	if until := n.promises.HeldUntil(n.leadership(a.LeaderEpoch), n.image); until.After(c.now) {
		n.say(routineIf(until.Equal(n.heldUntil)), "holds its answer back, until %s at the latest", until.Sub(c.began))
		n.heldUntil = until
		return
	}
	n.held, n.heldUntil = nil, time.Time{}
	c.printMessage(outcomes, n.id, controllerID, describeAnswer(a))
	c.send(n.id, controllerID, func() { c.answered(n.id, epoch, a) })
}

// currentPermission returns why the node may serve as the leader, and until when.
func (n *node) currentPermission() (permission, time.Time) {
	now := n.c.now
	if n.lease.Held(now) {
		return byLease, now.Add(-n.lease.Lapsed(now, time.Time{}))
	}
	backed := n.replica.BackedUntil(func(member model.NodeID, epoch model.LeaderEpoch) time.Time {
		switch {
		case member != n.id:
			return n.backing.Until(member, n.leadership(epoch))
		case n.isAlone() && !now.Before(n.overdueAt):
			return now.Add(leaseLength)
		}
		return n.backing.InTouchUntil()
	})
	if now.Before(backed) {
		return byBacking, backed
	}
	return none, time.Time{}
}

// isAlone reports whether the node knows that all other brokers are gone: they are fenced, or their ports refuse connections.
func (n *node) isAlone() bool {
	return !slices.ContainsFunc(n.c.nodes, func(other *node) bool {
		return other != n && !n.image.Brokers.ByID(other.id).Fenced && (other.up || n.c.cuts[linkOf(n.id, other.id)])
	})
}

// serves reports whether the node leads, and may answer clients.
func (n *node) serves() bool {
	if n.replica == nil {
		return false
	}
	_, leads := n.replica.Leads()
	p, _ := n.currentPermission()
	return leads && p != none
}

// notePermission prints a change of a leader's permission, and checks that no two leaders serve, except after an unclean election.
func (n *node) notePermission() {
	epoch, leads := n.replica.Leads()
	if !leads {
		n.permission, n.permittedUntil = byLease, time.Time{}
		return
	}
	was := n.permission
	n.permission, n.permittedUntil = n.currentPermission()
	if n.permission != was {
		n.say(outcomes, "%s", n.permission)
	}
	for _, other := range n.c.nodes {
		if other == n || !n.serves() || !other.serves() {
			continue
		}
		if older := min(epoch, other.replica.View().LeaderEpoch); n.c.image.Topics.ByName(topicName).UncleanIn(0).Unclean <= older {
			n.c.fail("nodes %d and %d serve at the same time", n.id, other.id)
		}
	}
}
