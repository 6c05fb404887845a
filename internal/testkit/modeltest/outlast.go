package modeltest

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The faults of outlast.
const (
	killed = iota
	powerLost
	stopped
	isolated
	cutOutward     // nothing that it sends arrives
	cutInward      // nothing arrives at it
	blockedOutward // it cannot connect to the others, but they can to it
	blockedInward  // the reverse
	hungDisk
	slowSyncs
	fullDisk
	badSegment // reads of the partition's oldest segment fail
	badDisk    // all reads fail
)

// Its victims.
const (
	theLeader = iota
	aFollower
	theController
)

const (
	// handoverMax is how long one fault may keep clients waiting.
	handoverMax = 5 * time.Second
	// electionMax is how long a preferred election may.
	electionMax = time.Second
)

// outlast checks the guarantee of availability with a tight bound: one fault hits a stable cluster, and lasts while all partitions
// that the guarantee covers are written and read. A preferred election must not give them back to a node that cannot serve them.
// When the fault ends, the cluster has to become healthy by itself. With vote=0 the victim has no vote meanwhile.
func (w *world) outlast(a arguments) bool {
	p := w.partition(a)
	if p == nil || len(w.members()) == 1 {
		return false
	}
	if w.damaged {
		w.check(nil)
	}
	all := placements(w.stabilize())
	at := p.among(all)
	n, voters := w.victim(at, a), w.electorate()
	losesVote := a["vote"] == 0 && slices.Contains(voters, n) && len(voters) > 1
	if losesVote {
		voters = slices.DeleteFunc(slices.Clone(voters), func(v *node) bool { return v == n })
		w.setVote(n, false)
	}
	if a["fault"] >= badSegment { // a leader serves small batches from memory
		w.write(arguments{"partition": a["partition"], "acks": -1, "kib": largeBatchKiB})
	}
	w.markFaulty(n.asTarget())
	due := w.duePartitions(w.image(), voters, w.faulty)
	if isController(n.id) { // no partition needs a new leader, so none needs a quorum
		due = w.wellPartitions(w.image(), w.faulty)
	}
	w.inject(a["fault"], n, p)
	settled := time.Now().Add(handoverMax) // a fault may take a while to show
	w.awaitService(due, handoverMax)
	if int(at.Leader) == n.id && slices.Contains(due, p) && p.lastLeader != n {
		w.count(faultyLeaderReplaced)
	}
	time.Sleep(time.Until(settled) + a.duration("longer-ms"))
	w.electPreferred(all...)
	time.Sleep(electionMax)
	w.awaitService(due, electionMax)

	w.heal()
	if losesVote {
		w.setVote(n, true)
	}
	if !w.harmsDisks { // or there may be alarms that wait for an operator
		w.awaitHealth(faultsOnly)
	}
	return len(due) > 0
}

func (w *world) victim(at placement, a arguments) *node {
	switch a["victim"] {
	case aFollower:
		return w.node(int(at.Replicas[(slices.Index(at.Replicas, at.Leader)+1)%len(at.Replicas)]))
	case theController:
		controller := w.controllerOf(w.site)
		for _, n := range w.members() {
			if n.process == controller && (a["fault"] != badSegment || !isController(n.id)) {
				return n
			}
		}
	}
	return w.node(int(at.Leader))
}

// inject begins one of outlast's faults.
func (w *world) inject(fault int, n *node, p *partition) {
	a := n.asTarget()
	switch fault {
	case killed, powerLost:
		n.process.crash(fault == powerLost, w.nextNumber())
	case stopped:
		w.stop(a)
	case isolated:
		w.setIsolated(n, true)
	case cutOutward:
		w.cutRoutes(n, outward, w.members()...)
	case cutInward:
		w.cutRoutes(n, inward, w.members()...)
	case blockedOutward:
		w.setBlocked(n, outward, true)
	case blockedInward:
		w.setBlocked(n, inward, true)
	case hungDisk:
		a["ms"] = hung
		w.slowDisk(a)
	case slowSyncs:
		a["ms"] = 1500
		w.slowDisk(a)
	case fullDisk:
		a["to"] = exhausted
		w.fillDisk(a)
	case badSegment:
		w.failReads(n, w.oldestSegment(n, p))
	case badDisk:
		w.failReads(n, wholeDisk)
	}
}

// setVote adds a node to the voters of the metadata quorum, or removes it. The cluster must be healed.
func (w *world) setVote(n *node, votes bool) {
	w.must("change the voters", func() (err error) {
		if votes {
			_, err = ask[*kmsg.AddRaftVoterResponse](w, w.anyNode(), 0,
				&kmsg.AddRaftVoterRequest{VoterID: int32(n.id), TimeoutMillis: requestTimeoutMillis})
		} else {
			_, err = ask[*kmsg.RemoveRaftVoterResponse](w, w.anyNode(), 0, &kmsg.RemoveRaftVoterRequest{VoterID: int32(n.id)})
		}
		if errors.Is(err, kerr.DuplicateVoter) || errors.Is(err, kerr.VoterNotFound) {
			return nil
		}
		return err
	})
	w.awaitInSync()
}
