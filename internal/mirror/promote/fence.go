package promote

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// fence makes the source reject writes to topics, if the request asks for that.
func (p *promotion) fence(ctx context.Context, topics []*meta.Topic) error {
	if !p.request.Fence || len(topics) == 0 {
		return nil
	}
	p.progress(mirrorjob.Progress{Step: "fencing the source's producers"})
	apply, err := p.PlanFences(ctx, slices.Sorted(maps.Keys(namesOf(topics))))
	if err != nil {
		return retriable(err)
	}
	if p.pausedSince.IsZero() {
		p.pausedSince = time.Now()
	}
	// A request that is abandoned at the timeout could take effect after the rollback has lifted the fence.
	return retriable(apply(p.jobContext))
}

// fencesOf returns the fences that the mirror's notes have for topics, or all fences if topics is nil.
func fencesOf(m *site.Mirror, topics map[string]bool) []mirrorjob.Fence {
	return slices.DeleteFunc(site.Fences(m.Meta()), func(f mirrorjob.Fence) bool { return topics != nil && !topics[f.Topic] })
}

// Unfence lifts all write fences that the mirror has applied at its source. It is idempotent, and does not contact the
// source if there is no fence.
func Unfence(ctx context.Context, m *site.Mirror) error { return liftFences(ctx, m, nil) }

// liftFences lifts the fences of topics, or all fences if topics is nil.
func liftFences(ctx context.Context, m *site.Mirror, topics map[string]bool) error {
	return m.LiftFences(ctx, fencesOf(m, topics))
}
