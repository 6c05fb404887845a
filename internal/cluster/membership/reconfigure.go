package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/retry"
)

// reconfigurer changes the cluster's membership on the leader of the metadata quorum. On other nodes every method
// returns a *quorum.NotLeaderError.
//
// A node is in two lists: it has a broker registration in the metadata, and it is a learner or a voter of the
// quorum. They change one after the other, in such an order that repeating the request repairs a crash in between:
//
//	join          Register, then add the learner. A crash leaves a registered node that gets no metadata.
//	              A learner with an emptied directory is removed first: its progress is that of a lost log.
//	add voter     One step: promote a learner that has caught up.
//	remove voter  One step: demote the voter to a learner.
//	unregister    Unregister, then remove the learner. A crash leaves an unused learner.
//
// A voter with an empty data directory is never admitted: it has lost its vote and the entries that it has
// acknowledged (Ongaro's dissertation, 11.7.1). The other voters have to demote it first.
//
// Its methods may be called concurrently; one change is made at a time.
type reconfigurer struct {
	quorum *quorum.Quorum
	logger *slog.Logger
	turn   chan struct{} // capacity 1: a lock, held during a change
}

// changeRetryBackoff is the pause before retrying a change that the quorum was not ready for.
const changeRetryBackoff = 50 * time.Millisecond

// inactiveVotersTimeout is how long a change waits for voters that seem inactive. Raft resets its record of active
// voters every election timeout, and a new leader has heard from nobody.
const inactiveVotersTimeout = 2 * time.Second

// JoinRequest asks to admit a node to the cluster. Its field names are sent as JSON.
type JoinRequest struct {
	Registration controller.RegisterBroker
	// Empty means that the node has no metadata log.
	Empty bool
}

// ranBefore reports whether an earlier run of the node has registered. The registrations that a cluster begins with belong to no run.
func (j JoinRequest) ranBefore(image *meta.Image) bool {
	b := image.Brokers.ByID(j.Registration.Node)
	return b != nil && b.Incarnation != j.Registration.Incarnation && uint64(b.Epoch) > quorum.BeginningIndex
}

// JoinResponse is the response to a successful JoinRequest. Its field names are sent as JSON.
type JoinResponse struct {
	// Addresses are the cluster ports of the registered nodes.
	Addresses map[model.NodeID]string
	// Outdated means that the node is a voter whose directory has had a metadata log in an earlier run, and has none now.
	// It is a copy from before the node joined. Raft sends such a voter nothing, so it has to fetch the metadata.
	Outdated bool `json:",omitempty"`
}

// Join admits a node as a broker and learner. kerr.NotController is retriable; any other *wire.Error is final.
func (r *reconfigurer) Join(ctx context.Context, j JoinRequest) (joined *JoinResponse, err error) {
	err = r.change(ctx, func(image *meta.Image) error {
		if err := r.admit(ctx, j, image); err != nil {
			return err
		}
		joined = &JoinResponse{Addresses: make(map[model.NodeID]string)}
		joined.Outdated = j.Empty && j.ranBefore(image) && slices.Contains(r.quorum.Members().Voters, j.Registration.Node)
		for b := range r.quorum.Applied().Brokers.All() { // the registration may have ended addresses from before a move
			if b.ClusterAddress != "" {
				joined.Addresses[b.ID] = b.ClusterAddress
			}
		}
		return nil
	})
	return joined, err
}

func (r *reconfigurer) admit(ctx context.Context, j JoinRequest, image *meta.Image) error {
	node, members := j.Registration.Node, r.quorum.Members()
	voter := slices.Contains(members.Voters, node) || slices.Contains(members.Leaving, node)
	learner := slices.Contains(members.Learners, node)
	before := image.Brokers.ByID(node)
	other := before == nil || before.Directory != j.Registration.Directory
	switch {
	case image.ClusterID == "":
		return wire.Errorf(kerr.NotController, "the cluster has just begun")
	case voter && (!j.Empty || before == nil || !other): // it gets the log like any voter, but see JoinResponse.Outdated
		return nil
	case before != nil && before.Incarnation != j.Registration.Incarnation && !before.Fenced:
		return wire.Errorf(kerr.NotController,
			"another process is registered as node %d, or was a moment ago; stop it, or give this one its own --node-id", node)
	case voter:
		return wire.Errorf(kerr.InvalidRegistration, "%s", EmptyVoterReason(node))
	}
	if learner && other {
		if err := r.quorum.ChangeMembers(ctx, quorum.Change{Remove: []model.NodeID{node}}); err != nil {
			return err
		}
		learner = false
	}
	register := j.Registration
	register.Previous = 0
	if before != nil {
		register.Previous = before.Epoch
	}
	if before == nil || before.Incarnation != register.Incarnation {
		r.logger.Info("A node joins the cluster", "node", node, "address", register.ClusterAddress, "empty", j.Empty)
	}
	if _, err := r.quorum.Submit(ctx, register); err != nil || learner {
		return err
	}
	return r.quorum.ChangeMembers(ctx, quorum.Change{Learn: []model.NodeID{node}})
}

// EmptyDirectoryText is the part of EmptyVoterReason after which the rejected node adds the path, which only it knows.
const EmptyDirectoryText = "comes with an empty data directory"

// EmptyVoterReason explains why a voter with an empty data directory is rejected, and how to fix that.
func EmptyVoterReason(node model.NodeID) string {
	return fmt.Sprintf("node %[1]d is a voter, and %[2]s. If that is the wrong directory, start the node with the one that it had before. "+
		"Only if its disk is lost, run `chronik node replace %[1]d`, and then start the node without --bootstrap. "+
		"If most voters have lost their disks, keep the other nodes' directories, and see `chronik-server recover --help`", node, EmptyDirectoryText)
}

// AddVoter promotes a learner to voter once it has caught up with the metadata. directory, unless zero, is the id
// that its data directory must have. For a node that is a voter already it returns kerr.DuplicateVoter.
func (r *reconfigurer) AddVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error {
	for {
		err := r.addVoter(ctx, node, directory)
		if !errors.Is(err, quorum.ErrNotCaughtUp) {
			return err
		}
		select { // without the lock: the node may have to join first
		case <-time.After(changeRetryBackoff):
		case <-ctx.Done():
			return wire.Errorf(kerr.RequestTimedOut, "node %d has not caught up with the metadata", node)
		}
	}
}

func (r *reconfigurer) addVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error {
	return r.change(ctx, func(image *meta.Image) error {
		members := r.quorum.Members()
		b := image.Brokers.ByID(node)
		switch {
		case slices.Contains(members.Voters, node):
			return wire.Errorf(kerr.DuplicateVoter, "node %d is a voter already", node)
		case !slices.Contains(members.Learners, node) || b == nil:
			return wire.Errorf(kerr.VoterNotFound,
				"node %d is not of the cluster; start it first, with --peers that name any of its nodes", node)
		case !directory.IsZero() && directory != b.Directory:
			return wire.Errorf(kerr.InvalidRequest, "the data directory of node %d is %s, not %s", node, b.Directory, directory)
		}
		return r.quorum.ChangeMembers(ctx, quorum.Change{Promote: []model.NodeID{node}})
	})
}

// RemoveVoter demotes a voter to learner; it remains a broker. It returns kerr.VoterNotFound if the node is not a
// voter, or has another directory. If the node is the leader, it transfers leadership and returns a
// *quorum.NotLeaderError, so that the caller asks the next leader.
func (r *reconfigurer) RemoveVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error {
	return r.change(ctx, func(image *meta.Image) error {
		b := image.Brokers.ByID(node)
		switch {
		case !slices.Contains(r.quorum.Members().Voters, node):
			return wire.Errorf(kerr.VoterNotFound, "node %d is not a voter", node)
		case !directory.IsZero() && b != nil && directory != b.Directory:
			return wire.Errorf(kerr.VoterNotFound, "the data directory of node %d is %s, not %s", node, b.Directory, directory)
		case len(r.quorum.Members().Voters) == 1:
			return wire.Errorf(kerr.InvalidRequest, "node %d is the last voter; add another one first", node)
		}
		err := r.quorum.ChangeMembers(ctx, quorum.Change{Demote: []model.NodeID{node}})
		if errors.Is(err, quorum.ErrRemoveLeader) {
			return r.transferLeadership(ctx)
		}
		return err
	})
}

// transferLeadership gives up the leadership of the quorum, and returns a *quorum.NotLeaderError on success. It
// retries, because Raft's single message may be lost, nobody may have answered a new leader yet, and the chosen
// successor may lose the election.
func (r *reconfigurer) transferLeadership(ctx context.Context) error {
	for r.quorum.Leader() == r.quorum.Node() {
		if err := r.quorum.TransferLeadership(ctx); err != nil {
			return err
		}
		if retry.Sleep(ctx, changeRetryBackoff) != nil {
			return wire.Errorf(kerr.RequestTimedOut, "no other voter has become the leader of the metadata quorum")
		}
	}
	return &quorum.NotLeaderError{Leader: r.quorum.Leader()}
}

// Unregister removes a node from the cluster. It refuses voters, and brokers that have replicas.
func (r *reconfigurer) Unregister(ctx context.Context, node model.NodeID) error {
	return r.change(ctx, func(image *meta.Image) error {
		members := r.quorum.Members()
		learner := slices.Contains(members.Learners, node)
		if slices.Contains(members.Voters, node) || slices.Contains(members.Leaving, node) {
			return wire.Errorf(kerr.InvalidRequest,
				"node %d is a voter of the metadata quorum; take its vote first (kafka-metadata-quorum remove-controller, "+
					"chronik-server quorum remove-controller)", node)
		}
		if image.Brokers.ByID(node) != nil || !learner { // otherwise an earlier attempt has done this step
			if _, err := r.quorum.Submit(ctx, controller.UnregisterBroker{Node: node}); err != nil || !learner {
				return err
			}
		}
		return r.quorum.ChangeMembers(ctx, quorum.Change{Remove: []model.NodeID{node}})
	})
}

// change calls apply with an image that has everything committed so far, one change at a time. It retries while
// the quorum is not ready.
func (r *reconfigurer) change(ctx context.Context, apply func(*meta.Image) error) error {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	away := time.Now().Add(inactiveVotersTimeout)
	for {
		if err := r.quorum.Confirm(ctx); err != nil {
			return err
		}
		err := apply(r.quorum.Applied())
		switch {
		case errors.Is(err, quorum.ErrVotersAway) && time.Now().Before(away):
		case errors.Is(err, quorum.ErrVotersAway):
			return wire.Errorf(kerr.InvalidRequest,
				"%s: the quorum would lose its majority; start them, or first remove those that are gone", quorum.ErrVotersAway)
		case !errors.Is(err, quorum.ErrChangeUnderWay):
			return err
		}
		if retry.Sleep(ctx, changeRetryBackoff) != nil {
			return wire.Errorf(kerr.RequestTimedOut, "%s", quorum.ErrChangeUnderWay)
		}
	}
}
