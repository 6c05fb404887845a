package membership

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// redundancyWarningDelay batches changes, so that creating a hundred topics causes one warning.
	redundancyWarningDelay = time.Second
	// warnedTopicsMax is how many topics a warning names.
	warnedTopicsMax = 5
)

// redundancyMonitor warns if a healthy cluster would lose data or availability with a single node: it has
// partitions with one replica, or only two nodes. It warns once after a start, and again when the risk grows.
type redundancyMonitor struct {
	logger *slog.Logger
	wake   chan struct{} // capacity 1: the counts may have changed
	single atomic.Int64  // partitions with one replica in the newest image

	// loggedSingle and loggedTwoNodes are what was logged last. Only run's goroutine uses them.
	loggedSingle   int64
	loggedTwoNodes bool
}

func newRedundancyMonitor(logger *slog.Logger) *redundancyMonitor {
	return &redundancyMonitor{logger: logger, wake: make(chan struct{}, 1)}
}

// apply updates the count of single-replica partitions; old is nil for the first image.
func (e *redundancyMonitor) apply(delta *meta.Delta, old *meta.Image) {
	change := 0
	for _, topic := range delta.Created {
		change += singleReplicaPartitions(topic)
	}
	for _, topic := range delta.Deleted {
		change -= singleReplicaPartitions(topic)
	}
	for _, c := range delta.Changed {
		change += singleReplicaPartitions(c.Topic) - singleReplicaPartitions(old.Topics.ByID(c.Topic.ID))
	}
	e.single.Add(int64(change))
	if change != 0 || len(delta.Brokers) > 0 {
		signal(e.wake)
	}
}

func singleReplicaPartitions(topic *meta.Topic) (count int) {
	for i := range topic.Partitions {
		if topic.Partitions[i].ReplicaCount() == 1 {
			count++
		}
	}
	return count
}

// run warns until ctx ends.
func (e *redundancyMonitor) run(ctx context.Context, image func() *meta.Image, voters func() int) {
	for {
		select {
		case <-e.wake:
		case <-ctx.Done():
			return
		}
		if retry.Sleep(ctx, redundancyWarningDelay) != nil {
			return
		}
		e.warn(image(), voters())
	}
}

func (e *redundancyMonitor) warn(image *meta.Image, voters int) {
	nodes := image.Brokers.Expected(voters)
	single := e.single.Load()
	if image.Brokers.WithoutControllers().Len() < 2 {
		single = 0
	}
	switch {
	case single > e.loggedSingle:
		e.logger.Warn("Partitions have only one replica, and are lost with its node; chronik-server balance makes more",
			"partitions", single, "topics", singleReplicaTopics(image))
	case single == 0 && e.loggedSingle > 0:
		e.logger.Info("All partitions have several replicas")
	}
	e.loggedSingle = single
	pair := nodes == 2
	if pair && !e.loggedTwoNodes {
		e.logger.Warn("A cluster of two nodes cannot lose one: while either is away, " +
			"writes with acks=all, offset commits and topic changes are refused; add a third node, and run chronik-server balance")
	}
	e.loggedTwoNodes = pair
}

// singleReplicaTopics names some of the topics that have partitions with one replica.
func singleReplicaTopics(image *meta.Image) []string {
	var names []string
	for topic := range image.Topics.All() {
		if singleReplicaPartitions(topic) > 0 {
			names = append(names, topic.Name)
		}
	}
	slices.Sort(names)
	if len(names) > warnedTopicsMax {
		names = append(names[:warnedTopicsMax], "…")
	}
	return names
}
