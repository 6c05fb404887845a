package replica

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Promises is the follower's side of backing (backing.go): the leaders that this broker backs, and so the elections in which it must
// not answer yet.
//
// The caller has to guarantee two things. Give gets metadata that is at least as new as that of every answer which this node has given
// in an election, in any of its runs. And an answer in an election is sent only once HeldUntil has passed.
type Promises struct {
	node model.NodeID
	// forgottenUntil is when the promises of this node's earlier runs have ended for certain.
	forgottenUntil time.Time
	given          []promise
	// gone has the broker epoch of each node's last run that is known to have ended.
	gone map[model.NodeID]model.BrokerEpoch
}

// promise covers the partitions that a leader has in an image.
type promise struct {
	leader      model.NodeID
	brokerEpoch model.BrokerEpoch
	round       uint64
	image       *meta.Image
	until       time.Time
}

// NewPromises returns the Promises of a process that has started at the given time. length is that of a lease.
func NewPromises(node model.NodeID, started time.Time, length time.Duration) Promises {
	return Promises{node: node, forgottenUntil: started.Add(length), gone: make(map[model.NodeID]model.BrokerEpoch)}
}

// Gone reports that a broker's run has ended, since nothing listens at its address. That ends all promises to it.
func (s *Promises) Gone(node model.NodeID, epoch model.BrokerEpoch) {
	s.gone[node] = epoch
	s.given = slices.DeleteFunc(s.given, func(p promise) bool { return p.leader == node && p.brokerEpoch <= epoch })
}

// Give answers a leader's request by this node's newest metadata, and forgets the promises that the leader has returned.
func (s *Promises) Give(leader model.NodeID, r BackingRequest, image *meta.Image, now time.Time) BackingAnswer {
	s.given = slices.DeleteFunc(s.given, func(p promise) bool {
		returned := p.leader == leader && p.brokerEpoch == r.BrokerEpoch && p.round < r.ReliesOn
		return returned || !now.Before(p.until)
	})
	answer := BackingAnswer{Index: image.Index}
	if b := image.Brokers.ByID(leader); r.Length == 0 || b == nil || b.Epoch != r.BrokerEpoch || b.Fenced {
		return answer
	}
	s.given = append(s.given, promise{leader, r.BrokerEpoch, r.Round, image, now.Add(r.Length)})
	answer.Up = true
	if image.Index != r.Known {
		answer.Leaderships = s.followed(leader, image)
	}
	return answer
}

// followed returns a leader's partitions of which this node is a replica.
func (s *Promises) followed(leader model.NodeID, image *meta.Image) (all []Leadership) {
	for t := range image.Topics.All() {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Leader == leader && slices.Contains(p.Replicas, s.node) {
				all = append(all, Leadership{t.ID, model.Partition(i), p.LeaderEpoch})
			}
		}
	}
	return all
}

// HeldUntil returns the time from which this node may answer in an election, unless a promise is returned or the image changes
// before. election has the leader epoch of the question, and image is the node's newest metadata.
func (s *Promises) HeldUntil(election Leadership, image *meta.Image) (until time.Time) {
	if p := election.in(image); p != nil && slices.ContainsFunc(p.ISR, func(n model.NodeID) bool { return s.mayRunFenced(image, n) }) {
		until = s.forgottenUntil
	}
	for _, given := range s.given {
		if p := election.in(given.image); p != nil && p.Leader == given.leader && p.LeaderEpoch < election.Epoch && given.until.After(until) {
			until = given.until
		}
	}
	return until
}

// mayRunFenced reports whether a broker may still serve without knowing that it is fenced. One that has registered anew has not served since.
func (s *Promises) mayRunFenced(image *meta.Image, node model.NodeID) bool {
	b := image.Brokers.ByID(node)
	return b != nil && b.Fenced && b.UnsyncedSince == b.Epoch && s.gone[node] != b.Epoch
}

// in returns the partition in an image, or nil.
func (l Leadership) in(image *meta.Image) *meta.Partition {
	if t := image.Topics.ByID(l.Topic); t != nil && int(l.Partition) < len(t.Partitions) {
		return &t.Partitions[l.Partition]
	}
	return nil
}
