package api

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// electionWaitMax is how long a response waits for the leaders that it will name. An election takes tens of
// milliseconds. A client that is given a dead leader, or none, retries much later: the Java client after 100 ms,
// franz-go after five seconds.
const electionWaitMax = 300 * time.Millisecond

// failoverRoundsMax is how many times electionWaitMax a response waits for elections that can succeed. They take longer if a
// whole rack is lost, or if the nodes are far apart.
const failoverRoundsMax = 5

// awaitFailover is awaitElections for the leaders of partitions. It waits longer while one of them is about to get a new leader.
func (h *Handler) awaitFailover(
	ctx context.Context, received time.Time, image *meta.Image, partitions func(*meta.Image) iter.Seq[*meta.Partition],
) *meta.Image {
	leaders := func(image *meta.Image) iter.Seq[model.NodeID] {
		return func(yield func(model.NodeID) bool) {
			partitions(image)(func(p *meta.Partition) bool { return yield(p.Leader) })
		}
	}
	for range failoverRoundsMax {
		image = h.awaitElections(ctx, received, image, leaders)
		received = received.Add(electionWaitMax)
		if time.Now().Before(received) || !h.expectsLeader(image, partitions(image)) {
			break
		}
	}
	return image
}

// expectsLeader reports whether a partition lacks a live leader, and has enough live replicas to elect one.
func (h *Handler) expectsLeader(image *meta.Image, partitions iter.Seq[*meta.Partition]) bool {
	for p := range partitions {
		if p.Leader != model.NoNode && !h.Suspected(p.Leader) {
			continue
		}
		live := 0
		for _, node := range p.ISR {
			if b := image.Brokers.ByID(node); b != nil && !b.Fenced && p.Trusts(node) && !h.Suspected(node) {
				live++
			}
		}
		if live >= isr.ElectionAnswers(len(p.ISR)) {
			return true
		}
	}
	return false
}

// awaitElections returns an image in which all the given leaders are elected and seem alive, or the newest image after
// electionWaitMax.
func (h *Handler) awaitElections(
	ctx context.Context, received time.Time, image *meta.Image, leaders func(*meta.Image) iter.Seq[model.NodeID],
) *meta.Image {
	if image.Brokers.Len() < 2 || h.OutOfTouch() { // an isolated node hears of no election
		return image
	}
	elected := func(image *meta.Image) bool {
		for l := range leaders(image) {
			if l == model.NoNode || h.Suspected(l) {
				return false
			}
		}
		return true
	}
	h.probeNodes(leaders(image))
	if elected(image) {
		return image
	}
	defer resumeStopwatch(ctx)
	ctx, cancel := h.untilStoppingOr(ctx, received.Add(electionWaitMax))
	defer cancel()
	image, _ = h.AwaitImage(ctx, elected) // after a timeout, the newest image will do
	return image
}

// probeNodes probes the given nodes other than this one, so that a node that has just died is suspected.
func (h *Handler) probeNodes(nodes iter.Seq[model.NodeID]) {
	seen := map[model.NodeID]struct{}{h.Node: {}, model.NoNode: {}}
	var checks sync.WaitGroup
	for node := range nodes {
		if _, known := seen[node]; !known {
			seen[node] = struct{}{}
			checks.Go(func() { h.CheckPresence(node) })
		}
	}
	checks.Wait()
}
