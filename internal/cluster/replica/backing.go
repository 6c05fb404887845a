package replica

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// How a leader goes on without the controller
//
// A broker whose lease (lease.go) is about to end asks the other brokers to back it. Each answers with the partitions that the asker
// leads in its own metadata, and promises to answer in none of their elections for the length of a lease (promises.go). An election
// needs an answer from every majority of the ISR. So a leader that a majority backs has no successor, and may serve (ADR 51).
//
// An example, with a lease of 1.4 s. Node 1 leads a partition in epoch 4, with the ISR {1, 2, 3}. The controllers are away.
//
//  1. At 0 s node 1 asks nodes 2 and 3. Node 3 is down.
//  2. At 0.1 s node 2 answers that node 1 leads in epoch 4, and so promises not to answer in an election before 1.5 s.
//  3. Nodes 1 and 2 are a majority, so node 1 serves until 1.4 s: it counts from when it has asked. It asks again long before then.
//  4. A controller returns, does not reach node 1, and fences it. Node 2 applies that, and holds its answer in the election back.
//  5. Node 1 asks again, and learns that node 2 backs it no longer. It stops serving, and says so in its next request.
//  6. That ends node 2's promise, and node 2 answers. Had node 1 been cut off from node 2 as well, the promise would have run out.
//
// In testkit/scripts/testdata, backing.txt and backing_election.txt run this example and the other cases.

// Leadership is a partition in one leader epoch.
type Leadership struct {
	Topic     model.TopicID
	Partition model.Partition
	Epoch     model.LeaderEpoch
}

// BackingRequest asks another broker to back the sender's leaderships.
type BackingRequest struct {
	BrokerEpoch model.BrokerEpoch
	// Round numbers the requests of one broker epoch. The sender relies on no answer to a round before ReliesOn.
	Round, ReliesOn uint64
	// Length is how long the promise has to last. It is 0 in a request that only returns promises.
	Length time.Duration
	// Known is the Index of the answer whose Leaderships the sender has.
	Known uint64
}

// BackingAnswer is the response to a BackingRequest.
type BackingAnswer struct {
	// Index is that of the metadata by which the broker has answered.
	Index uint64
	// Up is set if that metadata has the asker as registered and unfenced.
	Up bool
	// Leaderships are those of the asker of which the broker is a replica. They are left out if Index is BackingRequest.Known.
	Leaderships []Leadership `json:",omitempty"`
}

// Backing is what the other brokers have promised to this one.
type Backing struct {
	length  time.Duration
	rounds  uint64
	backers map[model.NodeID]*backer
}

// backer is the newest answer of another broker.
type backer struct {
	// round is that of the answer. Answers to earlier rounds are ignored, since their promises may have been returned.
	round uint64
	until time.Time // zero: it backs nothing
	index uint64
	backs map[Leadership]bool
}

// NewBacking returns a Backing without promises. Each promise will last for length.
func NewBacking(length time.Duration) Backing {
	return Backing{length: length, backers: make(map[model.NodeID]*backer)}
}

// Ask returns the next request to a broker. own is this node's broker epoch.
func (b *Backing) Ask(node model.NodeID, own model.BrokerEpoch) BackingRequest {
	from := b.backers[node]
	if from == nil {
		from = new(backer)
		b.backers[node] = from
	}
	b.rounds++
	return BackingRequest{BrokerEpoch: own, Round: b.rounds, ReliesOn: from.round, Length: b.length, Known: from.index}
}

// Answered takes the answer to a request that was sent at the given time. It reports whether the answer has ended the backing of some
// leadership. An election may then wait for the next request, which returns the earlier promises.
func (b *Backing) Answered(node model.NodeID, r BackingRequest, sent time.Time, a BackingAnswer) (ended bool) {
	from := b.backers[node]
	if r.Round < from.round || a.Index != from.index && a.Index == r.Known {
		return false // it is outdated, or has left out a list that another answer has replaced since
	}
	if a.Index != from.index {
		backs := make(map[Leadership]bool, len(a.Leaderships))
		for _, l := range a.Leaderships {
			backs[l] = true
		}
		for l := range from.backs {
			ended = ended || !backs[l]
		}
		from.index, from.backs = a.Index, backs
	}
	from.round, from.until = r.Round, time.Time{}
	if a.Up {
		from.until = sent.Add(b.length)
	}
	return ended
}

// Release gives up a broker's backing, and returns the request that tells it so.
func (b *Backing) Release(node model.NodeID, own model.BrokerEpoch) BackingRequest {
	r := b.Ask(node, own)
	r.ReliesOn, r.Length = r.Round, 0
	from := b.backers[node]
	from.round, from.until = r.Round, time.Time{}
	return r
}

// Until returns until when a broker backs a leadership; zero if it does not.
func (b *Backing) Until(node model.NodeID, l Leadership) time.Time {
	if from := b.backers[node]; from != nil && from.backs[l] {
		return from.until
	}
	return time.Time{}
}

// InTouchUntil returns until when some other broker vouches that this one is not fenced; zero if none does.
func (b *Backing) InTouchUntil() (until time.Time) {
	for _, from := range b.backers {
		if from.until.After(until) {
			until = from.until
		}
	}
	return until
}

// BackedUntil returns until when a majority of this leader's ISR backs it; zero if it does not lead. until says that of each member in
// the leader's epoch. For the leader itself it is Backing.InTouchUntil, which decides where the leader is the whole ISR.
func (r *Replica) BackedUntil(until func(model.NodeID, model.LeaderEpoch) time.Time) time.Time {
	if r.role != leader {
		return time.Time{}
	}
	backed := r.backedBy(r.view.inSync(), until)
	if p := &r.lead.pending; p.open { // the next election may use either ISR
		if proposed := r.backedBy(p.members, until); proposed.Before(backed) {
			return proposed
		}
	}
	return backed
}

// backedBy returns until when a majority of one ISR backs the leader.
func (r *Replica) backedBy(set members, until func(model.NodeID, model.LeaderEpoch) time.Time) time.Time {
	ends := make([]time.Time, 0, 8) // on the stack, for sets of a common size
	for i := range r.view.Members {
		if set.has(i) {
			ends = append(ends, until(r.view.Members[i].Node, r.view.LeaderEpoch))
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	return ends[len(ends)-isr.Majority(len(ends))]
}
