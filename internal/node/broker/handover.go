package broker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// redirectPeriod is how long connected clients are still answered after the handover. They learn the new
	// leader, and go there at once. A client whose connection just ends backs off before it looks for the leader.
	redirectPeriod = 500 * time.Millisecond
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

// handOver implements cluster: it moves the leadership of partitions to other nodes, and then that of the metadata
// quorum.
func (b *clustered) handOver() {
	began := time.Now()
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
		return
	case err != nil:
		b.logger.Warn("Stopping without having handed over: no controller has answered in time", "error", err)
		return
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
	b.logger.Info("Handed leadership over", "took", time.Since(began).Round(time.Millisecond))
	if b.server.Stats().Connections > 0 {
		<-time.After(redirectPeriod)
	}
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
