package broker

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// redirectPeriod is how long connected clients are still answered after the handover. They learn the new
	// leader, and go there at once. A client whose connection just ends backs off before it looks for the leader.
	redirectPeriod = 500 * time.Millisecond
	// stopCatchUpMax is how long a stopping leader gives its followers to get the records that it has acknowledged with acks=1.
	// settleTimeout adds the time to drop those that have not from the ISR.
	stopCatchUpMax = 3 * time.Second
	settleTimeout  = stopCatchUpMax + time.Second
	// handOverTimeout bounds how long a stop waits for other nodes to take over.
	handOverTimeout = 3 * time.Second
	// majorityCheckInterval is longer than a normal handover takes.
	majorityCheckInterval = 200 * time.Millisecond
)

// campaignBackoffs are the pauses between the elections that the remaining voter with the lowest id starts. It may
// lose the first ones, since other voters may not know yet that the leader is gone.
func campaignBackoffs() []time.Duration {
	return []time.Duration{20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond}
}

// replaceLeader starts an election if the leader of the metadata quorum is dead. It is called when the leader's
// connection has ended; only a refused connection proves that the leader is dead.
func (b *clustered) replaceLeader(gone model.NodeID) {
	ctx, cancel := context.WithTimeout(b.stopping, time.Second)
	defer cancel()
	if !errors.Is(b.network.Probe(ctx, gone), peer.ErrRefused) || b.quorum.LeaderGone(ctx, gone) != nil {
		return
	}
	left := slices.DeleteFunc(slices.Clone(b.quorum.Members().Voters), func(n model.NodeID) bool { return n == gone })
	if len(left) == 0 || slices.Min(left) != b.config.NodeID {
		return
	}
	for _, wait := range campaignBackoffs() {
		if b.quorum.Campaign(ctx) != nil {
			return
		}
		if retry.Sleep(ctx, wait) != nil {
			return
		}
		if leader := b.quorum.Leader(); leader != model.NoNode && leader != gone {
			return
		}
	}
}

// handOver implements cluster. A stop loses no acknowledged record, whenever it is cut short after the first of its steps:
//
//  1. The records that this node has acknowledged get on a majority of their ISRs. That needs no controller, unless a follower is
//     too slow and has to leave the ISR.
//  2. Other nodes take its partitions over, and then the metadata quorum.
//  3. It stays as a follower and a voter while other nodes need it for their step 1.
func (b *clustered) handOver() {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	partition.PrepareStop(b.partitions.All(), began.Add(stopCatchUpMax))
	if unsettled := partition.Settle(ctx, b.partitions.All()); len(unsettled) > 0 {
		b.logger.Warn("Stopping with records that were acknowledged with acks=1, and that too few replicas have. "+
			"Start this node before the other replicas, or they may go on without those records",
			"partitions", len(unsettled), "first", unsettled[0].Name())
	}
	handedOver := b.moveLeadership()
	if handedOver {
		b.logger.Info("Handed leadership over", "took", time.Since(began).Round(time.Millisecond))
	}
	b.awaitOthersSettled(max(time.Until(began.Add(settleTimeout)), time.Second), handedOver)
	if handedOver && b.server.Stats().Connections > 0 {
		<-time.After(redirectPeriod)
	}
}

// awaitOthersSettled waits until the other leaders no longer need this node to make their acknowledged records safe. They may need
// its vote to drop a follower that has stopped from an ISR. The first node to stop, of three voters or more, need not ask.
func (b *clustered) awaitOthersSettled(timeout time.Duration, handedOver bool) {
	image, first := b.quorum.Image(), handedOver && len(b.quorum.Members().Voters) >= 3
	var others []model.NodeID
	for other := range image.Brokers.All() {
		if other.ID == b.config.NodeID {
			continue
		}
		first = first && !other.Fenced && !other.Leaving
		if !other.Fenced {
			others = append(others, other.ID)
		}
	}
	if first {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var requests sync.WaitGroup
	for _, node := range others {
		requests.Go(func() {
			// A node that is gone needs nothing.
			_, _ = b.network.Request(ctx, node, membership.KindSettle, binary.BigEndian.AppendUint64(nil, image.Index))
		})
	}
	requests.Wait()
}

// handleSettle serves KindSettle. It returns once this node has applied the sender's metadata, and its partitions are settled.
func (b *clustered) handleSettle(ctx context.Context, from model.NodeID, body []byte) error {
	if len(body) != 8 {
		return fmt.Errorf("a request to settle has %d bytes instead of an index", len(body))
	}
	if !started(b.ready) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if _, err := b.quorum.Await(ctx, func(image *meta.Image) bool { return image.Index >= binary.BigEndian.Uint64(body) }); err != nil {
		return err
	}
	partition.FollowerStops(b.partitions.All(), from)
	partition.Settle(ctx, b.partitions.All())
	return nil
}

// moveLeadership moves the leadership of partitions to other nodes, and then that of the metadata quorum. It returns false if no
// controller has taken part.
func (b *clustered) moveLeadership() bool {
	ctx, cancel := context.WithTimeout(context.Background(), handOverTimeout)
	defer cancel()
	ctx, abort := context.WithCancelCause(ctx)
	watcherDone := make(chan struct{})
	go func() {
		defer close(watcherDone)
		b.watchMajority(ctx, abort)
	}()
	defer func() {
		abort(nil)
		<-watcherDone
	}()
	err := b.member.Leave(ctx)
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errNoMajority):
		b.logger.Info("Stopping without having handed over", "reason", errNoMajority)
		return false
	case err != nil:
		b.logger.Warn("Stopping without having handed over: no controller has answered in time", "error", err)
		return false
	}
	// ended is nil unless this node is the active controller.
	if ended := b.controller.Resigned(); ended != nil && len(b.quorum.Members().Voters) > 1 {
		if err := b.quorum.TransferLeadership(ctx); err == nil {
			select {
			case <-ended:
			case <-ctx.Done():
				b.logger.Info("No other voter has taken the metadata quorum over")
			}
		}
	}
	return true
}

var errNoMajority = errors.New("most of the voters are stopped already, so no node can take over")

// watchMajority cancels a handover once most voters are down. When all nodes are stopped together, the last ones
// would wait in vain.
func (b *clustered) watchMajority(ctx context.Context, abort context.CancelCauseFunc) {
	ticker := time.NewTicker(majorityCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		voters := b.quorum.Members().Voters
		left := len(voters)
		for _, node := range voters {
			if node != b.config.NodeID && errors.Is(b.network.Probe(ctx, node), peer.ErrRefused) {
				left--
			}
		}
		if left <= len(voters)/2 {
			abort(errNoMajority)
			return
		}
	}
}
