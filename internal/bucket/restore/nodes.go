package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
)

const (
	// longPollWait is how long a node waits for its work to finish before it responds with its progress.
	longPollWait = 300 * time.Millisecond
	// requestTimeout limits the wait for an unresponsive node.
	requestTimeout = 30 * time.Second
)

// request is the JSON body of membership.KindRestore. The node that runs the restore job sends it to every node
// repeatedly, until that node's response is Finished.
type request struct {
	// Index is the metadata index that the node must have applied before it acts.
	Index uint64 `json:"index"`
	// Attempt is the restore attempt whose logs the node is to build. If it is 0, the node reports whether its replicas
	// are in sync.
	Attempt uint64 `json:"attempt,omitempty"`
	// Defaults asks only for response.Defaults.
	Defaults bool `json:"defaults,omitempty"`
	// Work is omitted once the node has responded with Begun.
	Work *work `json:"work,omitempty"`
}

// work lists the logs that a node is to build, and the restore point to build them from.
type work struct {
	Point   string              `json:"point"`
	Sources []meta.BucketSource `json:"sources"`
	// Topics lists all topics of the attempt, each with the partitions that the node replicates, which may be none.
	Topics []workTopic `json:"topics"`
	// LostTails has the keys of the tail objects to skip, in ascending order.
	LostTails []string `json:"lost_tails,omitempty"`
}

type workTopic struct {
	ID         model.TopicID     `json:"id"`
	Name       string            `json:"name"`
	Partitions []model.Partition `json:"partitions"`
	// Gaps has the offsets to skip, and LostManifests the partitions whose manifests have to be rebuilt.
	Gaps          map[model.Partition][]gap `json:"gaps,omitempty"`
	LostManifests []model.Partition         `json:"lost_manifests,omitempty"`
	// Amendments is empty if the point covers all partitions.
	Amendments map[model.Partition]*amendment `json:"amendments,omitempty"`
}

// response is a node's progress. Done and Total count offsets during a build, and replicas during the wait for the ISR.
type response struct {
	Begun    bool   `json:"begun,omitempty"`
	Finished bool   `json:"finished,omitempty"`
	Done     int64  `json:"done"`
	Total    int64  `json:"total"`
	Failure  string `json:"failure,omitempty"`
	// Damaged is set if the failure is a missing or damaged object.
	Damaged bool `json:"damaged,omitempty"`
	// Aborted is set when a build has finished.
	Aborted abortedLogs `json:"aborted,omitempty"`
	// Defaults is point.DefaultsOf the node's static settings.
	Defaults map[string]string `json:"defaults,omitempty"`
}

// errDamaged says that a node has met damage which the survey has not seen.
var errDamaged = errors.New("an object cannot be read")

// staticDefaults asks each node for the defaults of its configuration.
func (s *Service) staticDefaults(ctx context.Context, cluster *meta.Image) (map[model.NodeID]map[string]string, error) {
	all := make(map[model.NodeID]map[string]string)
	for b := range cluster.Brokers.WithoutControllers().All() {
		resp, err := s.call(ctx, b.ID, request{Defaults: true})
		if err != nil {
			return nil, fmt.Errorf("node %d: %w", b.ID, err)
		}
		all[b.ID] = resp.Defaults
	}
	return all, nil
}

// add adds a partition, with the damage in the records that its replicas download.
func (w *workTopic) add(p *plan, t *meta.Topic, n model.Partition) {
	id, l, v := partitionID{t.ID, n}, p.logOf(t, n), p.survey
	w.Partitions = append(w.Partitions, n)
	if a := p.amendments[id]; a != nil {
		w.Amendments[n] = a
	}
	if v.manifests[id] != "" {
		w.LostManifests = append(w.LostManifests, n)
	}
	for _, d := range v.lost[id] {
		if d.End > l.localStart {
			w.Gaps[n] = append(w.Gaps[n], gap{From: max(d.Start, l.localStart), End: d.End})
		}
	}
}

// buildOnAllNodes asks every node to build the logs of its replicas, and waits until all logs are durable.
func (s *Service) buildOnAllNodes(
	ctx context.Context, progress *jobs.Tracker, p *plan, cluster *meta.Image, attempt uint64,
) (abortedLogs, error) {
	return s.pollNodes(ctx, progress, "copying records to the nodes", cluster, func(node model.NodeID) request {
		w := &work{Point: p.point.Key, Sources: p.sources, LostTails: slices.Sorted(maps.Keys(p.survey.tails))}
		for _, t := range p.topics {
			topic := workTopic{ID: t.source.ID, Name: t.name, Gaps: map[model.Partition][]gap{}, Amendments: map[model.Partition]*amendment{}}
			for i := range t.partitions {
				if slices.Contains(t.partitions[i].Replicas, node) {
					topic.add(p, t.source, model.Partition(i))
				}
			}
			w.Topics = append(w.Topics, topic)
		}
		return request{Index: cluster.Index, Attempt: attempt, Work: w}
	})
}

// awaitSync waits until every node reports that all its replicas are in sync.
func (s *Service) awaitSync(ctx context.Context, progress *jobs.Tracker) error {
	cluster := s.Relay.Image()
	_, err := s.pollNodes(ctx, progress, "waiting for replicas", cluster, func(model.NodeID) request {
		return request{Index: cluster.Index}
	})
	return err
}

// pollNodes polls all nodes concurrently until all have finished or one has failed, and sums up their progress.
func (s *Service) pollNodes(
	ctx context.Context, progress *jobs.Tracker, step string, cluster *meta.Image, requestFor func(model.NodeID) request,
) (aborted abortedLogs, err error) {
	var mu sync.Mutex
	var done, total int64
	progress.Set(step, 0, 0)
	group, ctx := errgroup.WithContext(ctx)
	for b := range cluster.Brokers.All() {
		group.Go(func() error {
			r := requestFor(b.ID)
			for last := (response{}); !last.Finished; {
				resp, err := s.call(ctx, b.ID, r)
				if err != nil {
					return fmt.Errorf("node %d: %w", b.ID, err)
				}
				if resp.Begun {
					r.Work = nil
				}
				mu.Lock()
				done += resp.Done - last.Done
				total += resp.Total - last.Total
				last = resp
				aborted = append(aborted, resp.Aborted...)
				progress.Set(step, done, total)
				mu.Unlock()
			}
			return nil
		})
	}
	err = group.Wait()
	return aborted, err
}

// call sends one request to a node, which may be this node. A Failure in the response is returned as an error.
func (s *Service) call(ctx context.Context, node model.NodeID, r request) (response, error) {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := s.peerCall().Send(limited, node, r)
	err = cmp.Or(err, ctx.Err()) // serve reports the end of ctx as a lack of progress
	if err == nil && resp.Damaged {
		err = fmt.Errorf("%w: %s", errDamaged, resp.Failure)
	} else if err == nil && resp.Failure != "" {
		err = errors.New(resp.Failure)
	}
	return resp, err
}

// Handle serves membership.KindRestore.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	return s.peerCall().Handle(ctx, body)
}

func (s *Service) peerCall() relay.Call[request, response] {
	return relay.Call[request, response]{
		Relay: s.Relay, Kind: membership.KindRestore, Format: relay.JSON[request, response](),
		Serve: func(ctx context.Context, r request) (response, error) { return s.serve(ctx, r), nil },
	}
}

// serve executes a request. It returns when the work has finished, or with the progress so far after longPollWait.
func (s *Service) serve(ctx context.Context, r request) (resp response) {
	if r.Defaults {
		return response{Defaults: point.DefaultsOf(s.Static)}
	}
	ctx, cancel := context.WithTimeout(ctx, longPollWait)
	defer cancel()
	_, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.Index })
	switch {
	case err != nil && ctx.Err() != nil:
		return response{}
	case err != nil:
	case r.Attempt != 0:
		resp, err = s.awaitBuild(ctx, r)
	default:
		s.Relay.Retry(ctx, func(image *meta.Image) bool {
			resp, err = s.countInSync(image)
			return resp.Finished || err != nil
		})
	}
	if err != nil {
		resp.Failure = err.Error()
		resp.Damaged = point.IsDamage(err)
	}
	return resp
}

// countInSync counts this node's replicas (Total), and those that are ready (Done). Checking the metadata is not
// enough, because restored replicas are in the ISR before their logs are open.
func (s *Service) countInSync(image *meta.Image) (resp response, _ error) {
	for id, t := range partitionsOf(image.Topics.Sorted()) {
		name, placed := model.TopicPartition{Topic: t.Name, Partition: id.partition}, &t.Partitions[id.partition]
		if !slices.Contains(placed.Replicas, s.Relay.Node) {
			continue
		}
		if err := s.Relay.Partitions.Offline(name); err != nil {
			return resp, fmt.Errorf("%s: %w", name, err)
		}
		resp.Total++
		if s.isReady(name, placed) {
			resp.Done++
		}
	}
	resp.Finished = resp.Done == resp.Total
	return resp, nil
}

// isReady reports whether the local replica is open, and the partition has a leader and a full ISR. A leader must also
// serve reads, and must know that every follower has reached the start of its epoch.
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
