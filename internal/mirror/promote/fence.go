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

// fence makes the source refuse writes to topics, if the question asks for that. A fence that is noted already is put up
// again as it is, since the source no longer has the values that it replaces.
func (p *promotion) fence(ctx context.Context, topics []*meta.Topic) error {
	if !p.question.Fence || len(topics) == 0 {
		return nil
	}
	p.progress(mirrorjob.Progress{Step: "fencing the source's writers"})
	source, err := p.DescribeOwn(ctx)
	if err != nil {
		return passing(err)
	}
	unplanned := namesOf(topics)
	maps.DeleteFunc(unplanned, func(name string, _ bool) bool { return source.Topics[name].Name == "" })
	fences := fencesOf(p.Mirror, unplanned)
	for _, f := range fences {
		delete(unplanned, f.Topic)
	}
	planned, err := fence.Plan(ctx, p.Optional(), slices.Sorted(maps.Keys(unplanned)))
	if err != nil {
		return passing(err)
	}
	if err := p.NoteFences(ctx, planned); err != nil {
		return err
	}
	if p.paused.IsZero() {
		p.paused = time.Now()
	}
	ctx = p.unlimited // a request that the timeout abandons could take effect after the fence is lifted
	raised, failure := fence.Raise(ctx, p.Optional(), append(fences, planned...))
	// What an earlier attempt may have put up stays noted, even if the source refuses it now.
	if err := p.NoteFences(ctx, raised[len(fences):]); err != nil {
		return errors.Join(failure, err)
	}
	return passing(failure)
}

// fencesOf returns the noted fences of some topics, or of all if topics is nil.
func fencesOf(m *site.Mirror, topics map[string]bool) []mirrorjob.Fence {
	return slices.DeleteFunc(site.Fences(m.Meta()), func(f mirrorjob.Fence) bool { return topics != nil && !topics[f.Topic] })
}

// Unfence lifts all fences that the mirror has put up at its source. It may be repeated, and without a fence it does not
// ask the source.
func Unfence(ctx context.Context, m *site.Mirror) error { return lift(ctx, m, nil) }

func lift(ctx context.Context, m *site.Mirror, topics map[string]bool) error {
	fences := fencesOf(m, topics)
	if len(fences) == 0 {
		return nil
	}
	if _, err := m.DescribeOwn(ctx); err != nil {
		return err
	}
	if err := fence.Lift(ctx, m.Optional(), fences); err != nil {
		return err
	}
	for i, f := range fences {
		fences[i] = mirrorjob.Fence{Topic: f.Topic}
	}
	return m.NoteFences(ctx, fences)
}
