package quorum

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/chronik/chronik/internal/model"
)

// Status describes the quorum as this node knows it.
type Status struct {
	Leader   model.NodeID // NoNode where none is known
	Term     uint64
	Commit   uint64 // index of the last entry known to be committed
	Voters   []Replica
	Learners []Replica

	// These are for this node's metrics, and are not sent to others.
	Vote   model.NodeID `json:"-"` // whom it has voted for in Term, or NoNode
	Counts Counts       `json:"-"`
}

// Replica describes one copy of the metadata log, as far as this node can know of it: the
// leader hears of everybody, others hear of the leader.
type Replica struct {
	Node      model.NodeID
	Directory model.DirectoryID // zero where the node is not registered
	// LogEnd is exclusive. The leader knows it of those that it hears of; otherwise it is
	// model.NoOffset.
	LogEnd model.Offset
	// LastContact is when it was heard of, LastCaughtUp when its end was last
	// seen to be the leader's; NoTimestamp for never. The leader's own are now.
	LastContact, LastCaughtUp model.Timestamp
	// Awaited: this node should hear of it all the time, and has not for Silence.
	Awaited bool          `json:"-"`
	Silence time.Duration `json:"-"`
}

// noteStatus keeps what Status tells; the loop calls it after every change.
func (q *Quorum) noteStatus() {
	m := q.machine
	basic := m.node.BasicStatus()
	last := q.store.lastIndex()
	ends := map[uint64]model.Offset{m.id: model.Offset(last + 1)}
	if m.Leads() {
		m.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
			if id == m.id {
				return
			}
			if p.Match > 0 { // else it has not answered this leader yet
				ends[id] = model.Offset(p.Match + 1)
			}
			if p.Match == last {
				q.contacts.caughtUp(id)
			}
		})
	}
	replicas := func(ids []uint64) []Replica {
		list := make([]Replica, len(ids))
		for i, id := range ids {
			list[i] = Replica{Node: nodeOf(id), LogEnd: model.NoOffset}
			if end, ok := ends[id]; ok {
				list[i].LogEnd = end
			}
		}
		return list
	}
	members := m.Members()
	q.members.Store(&members)
	q.contacts.await(m.awaited())
	before := q.status.Swap(&Status{
		Leader: m.Leader(), Term: basic.GetTerm(), Commit: basic.GetCommit(), Vote: nodeOf(basic.GetVote()),
		Voters: replicas(m.conf.GetVoters()), Learners: replicas(m.conf.GetLearners()),
	})
	if before != nil && before.Leader != m.Leader() {
		q.o.LeaderChanged()
	}
}

// Node is this node.
func (q *Quorum) Node() model.NodeID { return q.o.Node }

// Leader is who leads, as far as this node knows; NoNode where nobody is known to.
func (q *Quorum) Leader() model.NodeID { return q.status.Load().Leader }

// Status describes the quorum at this moment.
func (q *Quorum) Status() Status {
	s := *q.status.Load()
	s.Counts = q.counter.read()
	leads := s.Leader == q.o.Node
	s.Voters, s.Learners = q.complete(s.Voters, leads), q.complete(s.Learners, leads)
	return s
}

// complete adds what is not the loop's to know.
func (q *Quorum) complete(replicas []Replica, leads bool) []Replica {
	image := q.Image()
	out := make([]Replica, len(replicas))
	for i, r := range replicas {
		if b := image.Brokers.ByID(r.Node); b != nil {
			r.Directory = b.Directory
		}
		if r.Node == q.o.Node {
			now := model.TimestampOf(time.Now())
			if r.LastContact, r.LastCaughtUp = now, model.NoTimestamp; leads {
				r.LastCaughtUp = now
			}
		} else {
			q.contacts.describe(&r, leads)
		}
		out[i] = r
	}
	return out
}
