package admin

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The values of /readyz?lagging=, which let a node that serves be ready although some of its replicas are not in sync.
const (
	laggingIgnore = "ignore"
	// laggingLast does so for one node, and only if no node would be ready otherwise. A load balancer then still has an
	// endpoint, and a disruption budget still counts the others as down.
	laggingLast = "last"
)

// excuseLag makes a node ready that lacks only replicas in sync, if the value of lagging allows that.
func (r *readiness) excuseLag(image *meta.Image, lagging string) {
	onlyLags := len(r.Missing) == 1 && len(r.OutOfSync) > 0
	if onlyLags && (lagging == laggingIgnore || lagging == laggingLast && isLastResort(image, r.Node)) {
		r.Ready, r.Warnings, r.Missing = true, r.Missing, nil
	}
}

// isLastResort reports whether all active brokers have replicas out of sync, and node has the lowest id of them.
func isLastResort(image *meta.Image, node model.NodeID) bool {
	lags := make(map[model.NodeID]bool)
	for topic := range image.Topics.All() {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			for _, id := range p.Replicas {
				if reliesOn(p, id) && (!slices.Contains(p.ISR, id) || slices.Contains(p.Lost, id)) {
					lags[id] = true
				}
			}
		}
	}
	for b := range image.Brokers.WithoutControllers().All() {
		if !b.Fenced && !b.Leaving && (b.ID < node || !lags[b.ID]) {
			return false
		}
	}
	return true
}
