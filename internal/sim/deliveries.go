package sim

import (
	"time"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/share/inflight"
)

// deliveriesHold: a share group gets every record until it is done with it, and never afterwards.
// One member at a time holds a record.
type deliveriesHold struct {
	records map[sharedOffset]*sharedRecord
}

type sharedOffset struct {
	partition int
	offset    model.Offset
}

// sharedRecord is what has happened to a record, on any leader.
type sharedRecord struct {
	deliveries                 int
	accepted, rejected, posted bool
	// settled is when a member was first answered that it is accepted or rejected; 0: never.
	settled   time.Duration
	settledIn model.LeaderEpoch

	// The newest lock: whose, of which leader, and until when by that leader's clock.
	holder string
	leader *sharePartition
	until  time.Time
}

func newDeliveriesHold() *deliveriesHold {
	return &deliveriesHold{records: map[sharedOffset]*sharedRecord{}}
}

func (h *deliveriesHold) at(partition int, o model.Offset) *sharedRecord {
	key := sharedOffset{partition, o}
	if h.records[key] == nil {
		h.records[key] = new(sharedRecord)
	}
	return h.records[key]
}

// delivered: a leader gives records to a fetch that arrived at a time.
func (h *deliveriesHold) delivered(k *checkers, s *sharePartition, claim *inflight.Claim, arrived time.Duration) {
	now, rules := s.p.clock(), k.c.plan.group.rules
	for _, got := range claim.Ranges {
		for o := got.First; o <= got.Last; o++ {
			r := h.at(s.partition, o)
			// A successor waits a deposed leader out by its own clock, as with leases.
			hurried := s.epoch < r.settledIn && k.c.clocksDiffer()
			switch {
			case r.settled > 0 && r.settled < arrived && !hurried:
				k.fail("AcknowledgedStays", "partition %d: %s is given %d in epoch %d, which was acknowledged in epoch %d at %s", s.partition, claim.Member, o, s.epoch, r.settledIn, r.settled)
			case r.leader == s && now.Before(r.until):
				k.fail("OneLock", "partition %d: %s is given %d, which %s holds", s.partition, claim.Member, o, r.holder)
			}
			r.holder, r.leader, r.until = claim.Member, s, now.Add(rules.LockDuration)
			k.c.stats.Deliveries++
			if r.deliveries++; r.deliveries > 1 {
				k.c.stats.Redeliveries++
			}
		}
	}
}

// taken: a leader has taken a member's acknowledgements. Only the holder's change a lock.
func (h *deliveriesHold) taken(s *sharePartition, member string, acks []inflight.Ack) {
	for o, kind := range eachAck(acks) {
		r := h.at(s.partition, o)
		r.accepted, r.rejected = r.accepted || kind == inflight.Accept, r.rejected || kind == inflight.Reject
		switch {
		case r.leader != s || r.holder != member:
		case kind == inflight.Renew:
			r.until = s.p.clock().Add(s.p.c.plan.group.rules.LockDuration)
		default:
			r.leader = nil
		}
	}
}

func (h *deliveriesHold) sessionEnded(s *sharePartition, member string) {
	for _, r := range h.records {
		if r.leader == s && r.holder == member {
			r.leader = nil
		}
	}
}

// answered: a leader says that acknowledgements have succeeded.
func (h *deliveriesHold) answered(k *checkers, s *sharePartition, acks []inflight.Ack) {
	for o, kind := range eachAck(acks) {
		if r := h.at(s.partition, o); r.settled == 0 && (kind == inflight.Accept || kind == inflight.Reject) {
			r.settled, r.settledIn = k.c.w.now, s.epoch
			k.c.stats.Settled++
		}
	}
}

// posted: records are in the dead-letter topic.
func (h *deliveriesHold) posted(k *checkers, partition int, letters []inflight.Letter) {
	for _, l := range letters {
		for o := l.First; o <= l.Last; o++ {
			h.at(partition, o).posted = true
			k.c.stats.DeadLetters++
		}
	}
}

// ended: once faults are over, every record that was not deleted is accepted, or given up for a reason.
func (h *deliveriesHold) ended(k *checkers) {
	rules := k.c.plan.group.rules
	for i := range k.c.plan.partitions {
		l := &k.partitions[i].ledger
		for o := l.start; o < l.end(); o++ {
			switch r := h.at(i, o); {
			case r.accepted:
			case !r.rejected && r.deliveries < rules.DeliveryLimit:
				k.fail("NoRecordLost", "partition %d: nobody has accepted or rejected %d, which was delivered %d times", i, o, r.deliveries)
			case rules.DeadLetters && !r.posted:
				k.fail("NoRecordLost", "partition %d: %d is given up, and is no dead letter", i, o)
			}
		}
	}
}
