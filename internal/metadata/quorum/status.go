package quorum

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Status describes the quorum as this node knows it.
type Status struct {
	Leader   model.NodeID // NoNode if unknown
	Term     uint64
	Commit   uint64 // index of the last entry known to be committed
	Voters   []Replica
	Learners []Replica

	// These fields are for this node's metrics, and are not sent to other nodes.
	Vote   model.NodeID `json:"-"` // the node that it voted for in Term, or NoNode
	Counts Counts       `json:"-"`

	applied logEnd
}

// Replica describes one replica of the metadata log, as far as this node knows: the leader hears from all nodes, and
// the others only from the leader.
type Replica struct {
	Node      model.NodeID
	Directory model.DirectoryID // zero if the node is not registered
	// LogEnd is exclusive. Of other nodes only the leader knows it, while they respond; otherwise it is model.NoOffset.
	LogEnd model.Offset
	// LastContact is when the node was last heard from, and LastCaughtUp when it last had the leader's whole log;
	// NoTimestamp means never. For the leader itself both are now.
	LastContact, LastCaughtUp model.Timestamp
	// Awaited is set if this node expects to hear from the replica regularly. Silence is how long it has not.
	Awaited bool          `json:"-"`
	Silence time.Duration `json:"-"`
}

// noteStatus updates the snapshot that Status returns. The loop calls it after every change.
func (q *Quorum) noteStatus() {
	m := q.machine
	basic := m.node.BasicStatus()
	last := m.lastIndex()
	q.logged.Store(last)
	ends := map[uint64]model.Offset{m.id: model.Offset(last + 1)}
	if m.Leads() {
		m.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
			if id == m.id {
				return
			}
			if p.Match > 0 { // otherwise it has not responded to this leader yet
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
			list[i] = Replica{Node: NodeOf(id), LogEnd: model.NoOffset}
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
		Leader: m.Leader(), Term: basic.GetTerm(), Commit: basic.GetCommit(), Vote: NodeOf(basic.GetVote()),
		Voters: replicas(m.conf.GetVoters()), Learners: replicas(m.conf.GetLearners()), applied: logEnd{m.appliedTerm, m.applied},
	})
	if before != nil && before.Leader != m.Leader() {
		q.o.LeaderChanged()
	}
}

// Node returns this node's id.
func (q *Quorum) Node() model.NodeID { return q.o.Node }

// Leader returns the leader as far as this node knows, or NoNode.
func (q *Quorum) Leader() model.NodeID { return q.status.Load().Leader }

// HeardLeader is Leader, but NoNode once the leader has been silent for the longest election timeout. A voter forgets its leader by
// then, when it campaigns. A learner would name it for ever.
func (q *Quorum) HeardLeader() model.NodeID {
	leader := Replica{Node: q.Leader()}
	if leader.Node != model.NoNode {
		q.contacts.describe(&leader, false)
	}
	if leader.Silence > 2*electionTicks*TickInterval {
		return model.NoNode
	}
	return leader.Node
}

// Status describes the quorum at this moment.
func (q *Quorum) Status() Status {
	s := *q.status.Load()
	s.Counts = q.counter.read()
	leads := s.Leader == q.o.Node
	s.Voters, s.Learners = q.complete(s.Voters, leads), q.complete(s.Learners, leads)
	return s
}

// complete returns a copy of replicas with their directory ids and contact times.
func (q *Quorum) complete(replicas []Replica, leads bool) []Replica {
	image := q.Image()
	out := make([]Replica, len(replicas))
	for i, r := range replicas {
		if b := image.Brokers.ByID(r.Node); b != nil {
			r.Directory = b.Directory
		}
		if r.Node == q.o.Node {
			now := model.TimestampOf(time.Now())
			r.LastContact, r.LastCaughtUp = now, model.NoTimestamp
			if leads {
				r.LastCaughtUp = now
			}
		} else {
			q.contacts.describe(&r, leads)
		}
		out[i] = r
	}
	return out
}
