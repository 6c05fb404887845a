package promote

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/site"
)

// fence makes the source reject writes to topics, if the request asks for that. A fence that an earlier attempt has
// stored is reused, not planned again: only the stored fence still has the topic's original max.message.bytes.
func (p *promotion) fence(ctx context.Context, topics []*meta.Topic) error {
	if !p.request.Fence || len(topics) == 0 {
		return nil
	}
	p.progress(mirrorjob.Progress{Step: "fencing the source's producers"})
	source, err := p.DescribeOwn(ctx)
	if err != nil {
		return retriable(err)
	}
	unplanned := namesOf(topics)
	maps.DeleteFunc(unplanned, func(name string, _ bool) bool { return source.Topics[name].Name == "" })
	fences := fencesOf(p.Mirror, unplanned)
	for _, f := range fences {
		delete(unplanned, f.Topic)
	}
	planned, err := fence.Plan(ctx, p.Optional(), slices.Sorted(maps.Keys(unplanned)))
	if err != nil {
		return retriable(err)
	}
	if err := p.NoteFences(ctx, planned); err != nil {
		return err
	}
	if p.pausedSince.IsZero() {
		p.pausedSince = time.Now()
	}
	ctx = p.jobContext // a request that is abandoned at the timeout could take effect after the rollback has lifted the fence
	applied, failure := fence.Apply(ctx, p.Optional(), append(fences, planned...))
	// Only the new fences are updated. An earlier attempt's fence may be in effect even if the source rejects it now.
	if err := p.NoteFences(ctx, applied[len(fences):]); err != nil {
		return errors.Join(failure, err)
	}
	return retriable(failure)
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
