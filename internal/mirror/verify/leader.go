package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// roundTime is how long a leader keeps starting new reads in a round. After roundTimeout it cancels unfinished
	// reads.
	roundTime    = 2 * time.Second
	roundTimeout = 30 * time.Second
	// A leader compares partitionsAtOnce partitions, each with fetch.ReadBytes of both logs in memory.
	partitionsAtOnce = 4
	// readBytesMin bounds the smaller reads from the source under a rate limit.
	readBytesMin = 16 << 10
	// keysPerRound bounds a leader's answer to a few MiB, apart from the last batches.
	keysPerRound = 200_000
	// fetchWaitMillis gives a source with tiered storage time to download records from its object store.
	fetchWaitMillis = 1000
	readCommitted   = 1
)

// Service runs the verification job on the active controller, and the comparisons on the leaders. Its methods may be
// called concurrently.
type Service struct {
	// Leaders is this node's fetch service, which has its partitions, the logins and the mirrors' rates.
	Leaders *fetch.Service
}

// task is one round's work on a partition. It travels to the leader and back. Its VerifiedPartition has the round's own
// counts, and To is the next offset to read. The field names are part of the protocol between nodes.
type task struct {
	mirrorjob.VerifiedPartition
	ID        model.TopicID
	End       model.Offset
	Compacted bool
	Stage     stage
	// Logs has the ranges to read. Below Stable, they are read with the isolation level read_committed.
	Logs  [2]bounds
	Shard shard
	// Suspects are the records to recheck. The leader removes those that are gone.
	Suspects []suspect
	// Understood is only passed back. A controller of release 0.7 sets it, and distrusts an answer without it.
	Understood bool

	// The leader sets the other fields.

	Keys []keyEvent
	// FailedOver says that the source's records end at To, and only a failover's transaction markers follow.
	FailedOver bool
	// Failure is the error that has ended the round early. It is not final: the next round retries.
	Failure string
}

// request is the body of a membership.KindMirrorVerify request, encoded with gob. The response is the updated Tasks.
type request struct {
	Index  uint64 // of the sender's metadata image; the receiver first waits for that image
	Mirror string
	// Bytes is the approximate limit on what the leader reads from the source in this round; 0 is unlimited.
	Bytes int64
	Tasks []task
	// HasBounds is always set, since a leader of release 0.7 otherwise ignores the tasks' Logs.
	HasBounds bool
}

// Handle serves membership.KindMirrorVerify.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	return s.peerCall().Handle(ctx, body)
}

func (s *Service) peerCall() relay.Call[*request, []task] {
	return relay.Call[*request, []task]{
		Relay: s.Leaders.Relay, Kind: membership.KindMirrorVerify, Format: relay.Gob[*request, []task](),
		Serve: func(ctx context.Context, r *request) ([]task, error) { return r.Tasks, s.serve(ctx, r) },
	}
}

// serve advances the request's tasks for one round, in place.
func (s *Service) serve(ctx context.Context, r *request) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	image, err := s.Leaders.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.Index })
	if err != nil {
		return fmt.Errorf("wait for the leader's metadata to catch up: %w", err)
	}
	mirror := image.Mirrors.ByName(r.Mirror)
	if mirror == nil {
		return errors.New("the mirror has been deleted")
	}
	// The reads share this node's part of the rate with its fetchers. A round that cannot wait for it does nothing.
	wait := s.Leaders.Charge(r.Mirror, 0)
	if err := retry.Sleep(ctx, min(wait, roundTime)); err != nil || wait > roundTime {
		return err
	}
	round := &round{request: r, began: time.Now()}
	if err := s.connect(ctx, mirror, round); err != nil {
		return err
	}
	defer round.source.Close()
	defer func() { s.Leaders.Charge(r.Mirror, int(round.bytes.Load())) }()
	var workers errgroup.Group
	workers.SetLimit(partitionsAtOnce)
	for i := range r.Tasks {
		workers.Go(func() error {
			if i == 0 || !round.isOver() { // the first task always runs, so that every round can make progress
				if err := s.advance(ctx, round, &r.Tasks[i]); err != nil {
					r.Tasks[i].Failure = err.Error()
				}
			}
			return nil
		})
	}
	return workers.Wait()
}

// round is a leader's work on one request.
type round struct {
	*request
	began  time.Time
	source *kgo.Client
	topics map[string]fetch.SourceTopic
	// bytes counts what is read from the source, and keys what is reported.
	bytes, keys atomic.Int64
}

func (r *round) isOver() bool {
	budgetSpent := r.Bytes > 0 && r.bytes.Load() >= r.Bytes
	return time.Since(r.began) > roundTime || budgetSpent || r.keys.Load() >= keysPerRound
}

// stopFor returns the function that ends a comparison's part of the round. Unless the answer is full, the batches that
// were fetched already are finished first.
func (r *round) stopFor(c *comparison) func() bool {
	counted := 0
	return func() bool {
		full := r.keys.Add(int64(len(c.Keys)-counted)) >= keysPerRound
		counted = len(c.Keys)
		return full || (c.logs[atSource].Drained() && r.isOver())
	}
}

// advance works on the task of a partition that this node leads.
func (s *Service) advance(ctx context.Context, r *round, t *task) error {
	p := s.Leaders.Relay.Partitions.Find(t.ID, t.Partition)
	if p == nil {
		return fmt.Errorf("the partition is not open on node %d", s.Leaders.Relay.Node)
	}
	state := p.State()
	o, err := p.Visible(state.LeaderEpoch)
	if err != nil {
		return err
	}
	c := comparison{task: t}
	c.logs[here].Read = func(from model.Offset, committed bool) (rules.Fetched, error) {
		return fetch.ReadLocal(ctx, p, state.LeaderEpoch, from, committed)
	}
	c.logs[atSource].Read = func(from model.Offset, committed bool) (rules.Fetched, error) {
		return r.fetch(ctx, t, from, committed)
	}
	return c.runWithin(bounds{Start: o.Start, Stable: o.LastStable, End: o.HighWatermark}, state.Mirrored.End, r.stopFor(&c))
}

// connect opens a round's client of the source, and looks up the leaders of the tasks' partitions.
func (s *Service) connect(ctx context.Context, mirror *meta.Mirror, r *round) error {
	o, err := s.Leaders.Connect(mirror)
	if err != nil {
		return err
	}
	o.Timeout = roundTimeout / 3
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), fetch.FetchByName) // not every source has topic ids
	if r.source, err = kgo.NewClient(append(o.Kafka(), kgo.MaxVersions(versions), kgo.DisableClientMetrics())...); err != nil {
		return err
	}
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	for _, t := range slices.CompactFunc(slices.Clone(r.Tasks), func(a, b task) bool { return a.Topic == b.Topic }) {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: new(t.Topic)})
	}
	resp, err := request.RequestWith(ctx, r.source)
	if err != nil {
		r.source.Close()
		return fmt.Errorf("ask the source for its leaders: %w", err)
	}
	r.topics = fetch.TopicsIn(resp)
	return nil
}

// fetch returns the source's batches from an offset on, in format 2.
func (r *round) fetch(ctx context.Context, t *task, from model.Offset, committed bool) (rules.Fetched, error) {
	theirs := r.topics[t.Topic].ByIndex[t.Partition]
	if theirs == nil || theirs.Leader < 0 {
		return rules.Fetched{}, kerr.LeaderNotAvailable
	}
	bytes := int32(min(max(cmp.Or(r.Bytes, math.MaxInt64)/partitionsAtOnce, readBytesMin), fetch.ReadBytes))
	request := fetch.SingleRequest(model.TopicPartition{Topic: t.Topic, Partition: t.Partition}, model.NoLeaderEpoch, from, bytes)
	request.MinBytes, request.MaxWaitMillis = 1, fetchWaitMillis
	if committed {
		request.IsolationLevel = readCommitted
	}
	resp, err := request.RequestWith(ctx, r.source.Broker(int(theirs.Leader)))
	if err != nil {
		return rules.Fetched{}, err
	}
	got, err := fetch.SingleResponse(resp)
	t.Bytes += int64(got.Bytes)
	r.bytes.Add(int64(got.Bytes))
	// Below the high watermark, a response may be empty only if compaction has removed all remaining records.
	reached := got.Log.End >= t.Logs[atSource].End
	if committed {
		reached = got.Log.Stable >= t.Logs[atSource].Stable
	}
	if compactedAway := t.Compacted && got.Bytes == 0 && reached; err == nil && len(got.Batches) == 0 && !compactedAway {
		err = fmt.Errorf("the Fetch response has no batch, and the high watermark is %d", got.Log.End)
	}
	return got, err
}
