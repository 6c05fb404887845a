package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
)

const (
	// answerWait is how long a node delays its answer while its work goes on.
	answerWait = 300 * time.Millisecond
	// requestTimeout ends the wait for a node that hangs.
	requestTimeout = 30 * time.Second
)

// request is the body of membership.KindRestore, in JSON. It is repeated until the answer says that the node is done.
type request struct {
	// Index is that of an image which the node must have applied.
	Index uint64 `json:"index"`
	// Attempt asks for the logs of an attempt to be built. Without it the node reports whether its replicas are in sync.
	Attempt uint64 `json:"attempt,omitempty"`
	// Work is left out once the node has begun with it.
	Work *work `json:"work,omitempty"`
}

// work names the logs that a node is to build.
type work struct {
	Point   string              `json:"point"`
	Sources []meta.BucketSource `json:"sources"`
	// Topics has all that the attempt restores, also those without a replica on this node.
	Topics []workTopic `json:"topics"`
}

type workTopic struct {
	ID         model.TopicID     `json:"id"`
	Name       string            `json:"name"`
	Partitions []model.Partition `json:"partitions"`
}

// answer is a node's state.
type answer struct {
	Begun    bool   `json:"begun,omitempty"`
	Finished bool   `json:"finished,omitempty"`
	Done     int64  `json:"done"`
	Total    int64  `json:"total"`
	Failure  string `json:"failure,omitempty"`
}

func (s *Service) buildEverywhere(ctx context.Context, shown *jobs.Tracker, p *plan, cluster *meta.Image, attempt uint64) error {
	return s.pollNodes(ctx, shown, "copying records to the nodes", cluster, func(node model.NodeID) request {
		w := &work{Point: p.point.Key, Sources: p.sources}
		for _, t := range p.topics {
			topic := workTopic{ID: t.source.ID, Name: t.name}
			for i := range t.partitions {
				if slices.Contains(t.partitions[i].Replicas, node) {
					topic.Partitions = append(topic.Partitions, model.Partition(i))
				}
			}
			w.Topics = append(w.Topics, topic)
		}
		return request{Index: cluster.Index, Attempt: attempt, Work: w}
	})
}

func (s *Service) awaitSync(ctx context.Context, shown *jobs.Tracker) error {
	cluster := s.Relay.Image()
	return s.pollNodes(ctx, shown, "waiting for replicas", cluster, func(model.NodeID) request { return request{Index: cluster.Index} })
}

// pollNodes sends each node its request until all are done, or one has failed.
func (s *Service) pollNodes(ctx context.Context, shown *jobs.Tracker, step string, cluster *meta.Image, of func(model.NodeID) request) error {
	var mu sync.Mutex
	var done, total int64
	shown.Set(step, 0, 0)
	group, ctx := errgroup.WithContext(ctx)
	for b := range cluster.Brokers.All() {
		group.Go(func() error {
			r := of(b.ID)
			for last := (answer{}); !last.Finished; {
				a, err := s.ask(ctx, b.ID, r)
				if err != nil {
					return fmt.Errorf("node %d: %w", b.ID, err)
				}
				if a.Begun {
					r.Work = nil
				}
				mu.Lock()
				done, total, last = done+a.Done-last.Done, total+a.Total-last.Total, a
				shown.Set(step, done, total)
				mu.Unlock()
			}
			return nil
		})
	}
	return group.Wait()
}

func (s *Service) ask(ctx context.Context, node model.NodeID, r request) (a answer, err error) {
	if node == s.Relay.Node {
		a, err = s.serve(ctx, r), ctx.Err()
	} else {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		body, _ := json.Marshal(r) // it has only plain fields
		if body, err = s.Relay.Send(ctx, model.Protocol4, node, membership.KindRestore, body); err == nil {
			err = json.Unmarshal(body, &a)
		}
	}
	if err == nil && a.Failure != "" {
		err = errors.New(a.Failure)
	}
	return a, err
}

// Handle serves membership.KindRestore.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	var r request
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, fmt.Errorf("read the request of a restore: %w", err)
	}
	return json.Marshal(s.serve(ctx, r))
}

// serve answers when the node is done, or after answerWait.
func (s *Service) serve(ctx context.Context, r request) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	_, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.Index })
	switch {
	case err != nil && ctx.Err() != nil:
		return answer{}
	case err != nil:
	case r.Attempt != 0:
		a, err = s.awaitBuild(ctx, r)
	default:
		s.Relay.Retry(ctx, func(image *meta.Image) bool {
			a, err = s.countInSync(image)
			return a.Finished || err != nil
		})
	}
	if err != nil {
		a.Failure = err.Error()
	}
	return a
}

// countInSync counts this node's replicas, and those that are ready. The metadata would not do: it has restored replicas
// in sync before they have been opened.
func (s *Service) countInSync(image *meta.Image) (a answer, _ error) {
	for t := range image.Topics.All() {
		for i := range t.Partitions {
			if !slices.Contains(t.Partitions[i].Replicas, s.Relay.Node) {
				continue
			}
			name := model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}
			if err := s.Relay.Partitions.Offline(name); err != nil {
				return a, fmt.Errorf("%s: %w", name, err)
			}
			a.Total++
			if s.isReady(name, &t.Partitions[i]) {
				a.Done++
			}
		}
	}
	a.Finished = a.Done == a.Total
	return a, nil
}

func (s *Service) isReady(name model.TopicPartition, placed *meta.Partition) bool {
	p := s.Relay.Partitions.Get(name)
	if p == nil || placed.Leader == model.NoNode || len(placed.ISR)-len(placed.Lost) < len(placed.Replicas) {
		return false
	}
	if placed.Leader != s.Relay.Node {
		return true
	}
	_, err := p.Visible(model.NoLeaderEpoch)
	return err == nil && !slices.ContainsFunc(p.Followers(nil), func(f partition.Follower) bool {
		return !f.Known || f.End < p.State().EpochStart
	})
}
