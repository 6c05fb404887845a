package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// ErrOnlyVoter means that there is nothing to recover, or that it has been done.
var ErrOnlyVoter = errors.New("this node is the only voter, and needs no other to start")

// unlessDiverged ends the refusals that trust the other nodes' metadata. A recovery cannot see whether that is of a second history.
const unlessDiverged = ". But if this node has stopped because the cluster has lost committed metadata, the running nodes lack what it has: " +
	"to go on from this node, stop those that have gone on without it, and run the command here again"

// Recovery is the plan to make a cluster of the nodes that are left, after most of the voters were lost (ADR 41).
type Recovery struct {
	Node model.NodeID
	// Address is that of this node's cluster port.
	Address string
	// Before is the metadata as of this node's last entry, and Voters are its voters.
	Before *meta.Image
	Voters []model.NodeID
	// Damage says what is wrong with this node's metadata, of which Before is then the part that can be read. It is usually nil.
	Damage error
	// Others are the other nodes, by id.
	Others     []Witness
	Partitions []controller.PartitionFate
	// Replacement carries the plan out.
	Replacement quorum.Replacement
}

// PlanRecovery asks the other nodes how much metadata they have, and returns what a recovery with this node's would do. It changes
// nothing. Nodes in gone count as gone unless they answer; others only if nothing listens.
func PlanRecovery(ctx context.Context, o Options, remains *quorum.Remains, gone []model.NodeID) (*Recovery, error) {
	if err := CheckNotLeftOut(o.FS, o.Dir.Path); err != nil {
		return nil, err
	}
	r, members := &Recovery{Node: o.Node, Address: o.Address(), Before: remains.Image, Damage: remains.Damage}, remains.Members
	if r.Before.Brokers.ByID(o.Node) == nil {
		return nil, fmt.Errorf("data directory %s has no metadata of a cluster with node %d (%w): run this on another node that is left, "+
			"or keep this directory and start the node on a backup", o.Dir.Path, o.Node, cmp.Or(r.Damage, errors.New("it has not joined one")))
	}
	r.Voters = slices.Compact(slices.Sorted(slices.Values(slices.Concat(members.Voters, members.Leaving))))
	if slices.Equal(r.Voters, []model.NodeID{o.Node}) && r.Damage == nil {
		return nil, ErrOnlyVoter
	}
	r.Others = askWitnesses(ctx, o, r.Before, r.Voters, gone)
	if err := ctx.Err(); err != nil { // or all would count as gone
		return nil, err
	}
	if err := r.check(remains); err != nil {
		return nil, err
	}
	incomplete, err := o.Dir.Incomplete()
	if err != nil {
		return nil, err
	}
	return r, r.decide(controller.Survivor{Directory: o.Dir.ID(), Incomplete: incomplete}, remains.Term)
}

// check refuses a recovery that is not needed, or that another node has to do.
//
// A majority of the voters is not enough if none of them has an entry that another node has applied: they elect nobody (lacking.go).
func (r *Recovery) check(remains *quorum.Remains) error {
	members, term, applied := remains.Members, remains.Term, remains.Applied
	newest := Witness{Node: r.Node, last: r.Before.Index, term: term}
	ends := map[model.NodeID]uint64{} // of the logs of the nodes that can take part
	if r.Damage == nil {
		ends[r.Node] = r.Before.Index
	}
	for _, w := range r.Others {
		switch {
		case w.doubt != nil:
			return w.doubt
		case w.leads:
			return fmt.Errorf("node %d leads the metadata quorum, so most of the voters are up and nothing has to be recovered: "+
				"start this node as usual"+unlessDiverged, w.Node)
		case !w.Survives || w.Withdrawn:
			continue
		case cmp.Or(cmp.Compare(w.last, newest.last), cmp.Compare(w.term, newest.term)) > 0:
			newest = w
		}
		ends[w.Node], applied = w.last, max(applied, w.applied)
	}
	up := slices.Sorted(maps.Keys(ends))
	switch electable := slices.ContainsFunc(r.Voters, func(voter model.NodeID) bool { return ends[voter] >= applied }); {
	case electable && hasMajority(up, members.Voters) && (len(members.Leaving) == 0 || hasMajority(up, members.Leaving)):
		return fmt.Errorf("the nodes %v are left, which is enough of the voters %v, so nothing has to be recovered: "+
			"start this node as usual"+unlessDiverged, up, r.Voters)
	case newest.Node != r.Node:
		return fmt.Errorf("node %d has newer metadata (entry %d of term %d, and this node %d of %d): start this node as usual, "+
			"stop node %[1]d, and run the command there"+unlessDiverged, newest.Node, newest.last, newest.term, r.Before.Index, term)
	}
	return nil
}

func hasMajority(up, voters []model.NodeID) bool {
	away := slices.DeleteFunc(slices.Clone(voters), func(n model.NodeID) bool { return slices.Contains(up, n) })
	return 2*len(away) < len(voters)
}

// decide fills in Partitions and Replacement.
func (r *Recovery) decide(self controller.Survivor, term uint64) (err error) {
	survivors := map[model.NodeID]controller.Survivor{}
	for i := range r.Others {
		w := &r.Others[i]
		if w.Survives && r.Before.Brokers.ByID(w.Node) == nil { // it has no replicas, and checkEra is going to refuse it
			w.Survives, w.Absence = false, "it answers, but has never registered"
		}
		if w.Survives {
			survivors[w.Node], term = controller.Survivor{Directory: w.directory, Incomplete: w.Withdrawn}, max(term, w.term)
		}
	}
	r.Replacement = quorum.Replacement{Learners: slices.Sorted(maps.Keys(survivors)), Term: term}
	survivors[r.Node] = self
	// Two nodes that are recovered without knowing of each other get different eras, and so stay apart.
	era := quorum.EraOf(r.Before.Index) + 1 + quorum.Era(slices.Index(r.Before.Brokers.Sorted(), r.Before.Brokers.ByID(r.Node)))
	r.Replacement.Image, r.Partitions, err = controller.Recovery{Survivors: survivors, Index: era.First()}.Apply(r.Before)
	return err
}
