package promote

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// looksPerIdle is how often the source is asked within the time that it must be idle.
	looksPerIdle = 5
	retryPause   = 50 * time.Millisecond
)

// passingError is an obstacle that may go away before the timeout.
type passingError struct{ error }

// passing marks an error, which may be nil, as worth another attempt, unless it certainly is not.
func passing(err error) error {
	if err == nil || site.Refused(err) || errors.Is(err, site.ErrOtherCluster) || errors.Is(err, schemas.ErrIncomplete) {
		return err
	}
	return passingError{err}
}

// retry calls try until it no longer returns a passingError, or ctx ends.
func (p *promotion) retry(ctx context.Context, try func() error) error {
	for {
		err := try()
		obstacle, ok := errors.AsType[passingError](err)
		if !ok {
			if ctx.Err() == nil {
				p.obstacle = nil
			}
			return err
		}
		if ctx.Err() == nil {
			p.obstacle = obstacle.error
		}
		if retry.Sleep(ctx, retryPause) != nil {
			return obstacle.error
		}
	}
}

// snapshot is a state of the source in which no transaction is open.
type snapshot struct {
	ends   map[model.TopicPartition]site.Position
	groups follow.SourceGroups
}

// observe returns the state of topics and of their groups, or says why it cannot be the last.
func (p *promotion) observe(ctx context.Context, topics []*meta.Topic) (*snapshot, error) {
	partitions := site.Partitions(topics)
	stable, err := p.Offsets(ctx, partitions, site.Stable)
	if err != nil {
		return nil, err
	}
	s := new(snapshot)
	if s.ends, err = p.Positions(ctx, partitions, site.End); err != nil {
		return nil, err
	}
	for _, name := range partitions {
		if stable[name] != s.ends[name].Offset {
			return nil, fmt.Errorf("%s is being written at the source, or has an open transaction from offset %d on; %s", name, stable[name], stopWriters)
		}
	}
	groups, err := p.ListGroups(ctx)
	if err != nil && !site.Refused(err) {
		return nil, err
	}
	names := namesOf(topics)
	s.groups = follow.FetchGroups(ctx, p.Mirror, groups, func(topic string) bool { return names[topic] })
	return s, firstFailure(s.groups)
}

const stopWriters = "stop its writers, or use --fence"

func firstFailure(groups follow.SourceGroups) error {
	for id, err := range groups.Failed {
		return fmt.Errorf("the source cannot tell the last offsets of group %q: %w", id, err)
	}
	return nil
}

// compare says how a later snapshot differs, or returns nil.
func (s *snapshot) compare(later *snapshot) error {
	for name, at := range later.ends {
		if was := s.ends[name]; at.Offset != was.Offset {
			return fmt.Errorf("%s is being written at the source; %s", name, stopWriters)
		} else if at.Epoch != was.Epoch {
			return fmt.Errorf("%s keeps changing its leader at the source", name)
		}
	}
	for _, pair := range [][2]site.GroupOffsets{{s.groups.Offsets, later.groups.Offsets}, {s.groups.ShareStarts, later.groups.ShareStarts}} {
		for id, offsets := range pair[1] {
			if !maps.EqualFunc(offsets, pair[0][id], func(a, b site.Committed) bool { return a.Offset == b.Offset }) {
				return fmt.Errorf("group %q still commits new offsets at the source; let it catch up, or stop it", id)
			}
		}
	}
	return nil
}

// awaitIdle returns the source's state once that has stayed the same for the idle time.
func (p *promotion) awaitIdle(ctx context.Context, observe func() (*snapshot, error)) (*snapshot, error) {
	p.progress(mirrorjob.Progress{Step: "waiting until the source is idle"})
	var first *snapshot
	var since time.Time
	for {
		asked := time.Now()
		now, err := observe()
		if err == nil && first != nil {
			if err = first.compare(now); err == nil && asked.Sub(since) >= p.idle {
				p.obstacle = nil
				return now, nil
			}
		}
		if site.Refused(err) {
			return nil, err
		}
		if err != nil && ctx.Err() == nil {
			p.obstacle = err
		}
		if err != nil || first == nil {
			first, since = now, time.Now()
			if !p.question.Fence {
				p.paused = since
			}
		}
		if retry.Sleep(ctx, min(p.idle/looksPerIdle, p.idle-time.Since(since))) != nil {
			return nil, fmt.Errorf("the source has not been idle for %s yet", p.idle)
		}
	}
}

// compareTopics says if the source has topics or partitions by now that the promotion would leave behind.
func (p *promotion) compareTopics(ctx context.Context, before *site.Description, topics []*meta.Topic) error {
	now, err := p.DescribeOwn(ctx)
	if err != nil {
		return err
	}
	for _, t := range topics {
		if theirs := now.Topics[t.Name]; theirs.Partitions != len(t.Partitions) || !t.Mirror.SourceID.IsZero() && theirs.ID != t.Mirror.SourceID {
			return fmt.Errorf("topic %s has other partitions at the source than here; chronik mirror status %s may say why", t.Name, p.Name)
		}
	}
	for name, t := range now.Topics {
		if _, known := before.Topics[name]; !known && p.selects(name) && p.Filter.Topic(t) {
			return fmt.Errorf("topics are still being created at the source, such as %s", name)
		}
	}
	return nil
}
