package modeltest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// stages is the model of a move in stages: topics change sides one at a time, so clients use two clusters at once. A third
// cluster may mirror the second, which makes a chain.
//
// Clients work only while all nodes run, so the model knows the outcome of each request. Faults hit the operator's commands and
// the link. The other scenarios cover faults under clients.
type stages struct {
	sides       [2]*site // the first mirror's source, and its target
	chain       *site    // nil: there is no third cluster
	topics      [3]*stagedTopic
	producerIDs map[int64]*site
}

// Values of the cluster's parameter staged.
const (
	twoSides = iota + 1
	withChain
)

// stagedTopic is a topic of one partition, and what consumers must find in it at its owner.
type stagedTopic struct {
	name      string
	compacted bool
	owner     int  // index in stages.sides
	followed  bool // the other side mirrors it. Otherwise that side has what it had when it lost the topic.
	// diverged is set while the other side has records or commits that the owner never got.
	diverged bool
	// mayHalt is set if a copy may have missed tombstones, and chainMayHalt if the chain's source may have lost records.
	mayHalt, chainMayHalt bool
	stagedContent
}

// stagedContent is the committed records of a topic, and the groups' offsets in it.
type stagedContent struct {
	records []stagedRecord
	offsets map[string]int64
}

// stagedRecord has the value "" if it is a tombstone.
type stagedRecord struct {
	offset     int64
	key, value string
}

func (c stagedContent) clone() stagedContent {
	return stagedContent{slices.Clone(c.records), maps.Clone(c.offsets)}
}

// stagedGroups returns the groups that may commit in a topic. The first is the same for all topics.
func stagedGroups(t *stagedTopic) []string { return []string{"everywhere", "only-" + t.name} }

// stagedDeleteRetention is delete.retention.ms of the compacted topics.
const stagedDeleteRetention = 3 * time.Second

// beginStaged starts the other clusters, creates the topics in the first, and starts the mirrors.
func (w *world) beginStaged() {
	s := &stages{producerIDs: map[int64]*site{}}
	w.stages, w.mirror, s.sides[0] = s, &mirror{standby: w.site}, w.site
	w.startSite(secondSite, nil)
	s.sides[1] = w.site
	for i := range s.topics {
		t := &stagedTopic{name: fmt.Sprint("s", i), compacted: i == 1, followed: true}
		t.offsets = map[string]int64{}
		s.topics[i] = t
		var settings map[string]*string
		if t.compacted {
			settings = map[string]*string{
				"cleanup.policy": new("compact"), "segment.ms": new("100"),
				"delete.retention.ms": new(fmt.Sprint(stagedDeleteRetention.Milliseconds())),
			}
		}
		w.asClient(s.sides[0], "create "+t.name, func(ctx context.Context, c *kgo.Client) error {
			_, err := kadm.NewClient(c).CreateTopic(ctx, 1, 3, settings, t.name)
			return err
		})
	}
	follow := func(at, source *site) {
		spec := model.MirrorSpec{Source: clientAddresses(source.nodes), IntervalMs: 500}
		w.finishCommand(at, mirrorjob.Request{Create: &mirrorjob.Create{Spec: spec}})
	}
	follow(s.sides[1], s.sides[0])
	if w.cluster["staged"] == withChain {
		w.startSite(thirdSite, nil)
		s.chain = w.site
		follow(s.chain, s.sides[1])
	}
}

// endStaged ends the nodes of all clusters.
func (w *world) endStaged() {
	for _, s := range w.stages.sites() {
		for _, n := range s.members() {
			n.process.crash(false, 0)
		}
	}
}

// sites returns the clusters that have been started.
func (s *stages) sites() []*site {
	return slices.DeleteFunc([]*site{s.sides[0], s.sides[1], s.chain}, func(s *site) bool { return s == nil })
}

func (s *stages) ownerOf(t *stagedTopic) *site { return s.sides[t.owner] }

func (s *stages) otherSideOf(t *stagedTopic) *site { return s.sides[1-t.owner] }

func (w *world) stagedTopic(a arguments) *stagedTopic {
	return w.stages.topics[a["team"]%len(w.stages.topics)]
}

// nextStagedTopic returns the first topic, from that of a["team"] on, that is followed or is not; nil if there is none.
func (w *world) nextStagedTopic(a arguments, followed bool) *stagedTopic {
	for i := range w.stages.topics {
		if t := w.stagedTopic(arguments{"team": a["team"] + i}); t.followed == followed {
			return t
		}
	}
	return nil
}

// at runs f with a cluster in the place of the one that clients use.
func (w *world) at(s *site, f func()) {
	defer func(before *site) { w.site = before }(w.site)
	w.site = s
	f()
}

// tryAsClient runs f with a new client of a cluster.
func (w *world) tryAsClient(s *site, f func(context.Context, *kgo.Client) error, options ...kgo.Opt) error {
	c, err := kgo.NewClient(append(w.operatorOptions(s.nodes...).Kafka(), options...)...)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), healthyTimeout)
	defer cancel()
	return f(ctx, c)
}

// asClient is tryAsClient for what has to succeed.
func (w *world) asClient(s *site, what string, f func(context.Context, *kgo.Client) error, options ...kgo.Opt) {
	if err := w.tryAsClient(s, f, options...); err != nil {
		w.fail(kindSwitch, "cannot %s at node %d: %v", what, s.nodes[0].id, err)
	}
}

func (w *world) writeStaged(a arguments) bool {
	t := w.stagedTopic(a)
	w.writeTo(w.stages.ownerOf(t), t, a)
	return true
}

// writeTo writes a record, in a transaction unless end is leaveOpen, and adds it to the model if consumers get it.
func (w *world) writeTo(s *site, t *stagedTopic, a arguments) {
	r := &kgo.Record{Topic: t.name, Key: fmt.Append(nil, "key-", a["key"]), Value: fmt.Append(nil, "a value of some length: ", w.nextNumber())}
	if a["tombstone"] == 1 {
		r.Value = nil
	}
	transactional := a["end"] != leaveOpen
	var options []kgo.Opt
	if transactional {
		options = append(options, kgo.TransactionalID(t.name))
	}
	w.asClient(s, "write to "+t.name, func(ctx context.Context, c *kgo.Client) error {
		if !transactional {
			return c.ProduceSync(ctx, r).FirstErr()
		}
		return errors.Join(c.BeginTransaction(), c.ProduceSync(ctx, r).FirstErr(), c.EndTransaction(ctx, a["end"] == commit))
	}, options...)
	w.tracef("    %s at node %d: offset %d, producer %d", t.name, s.nodes[0].id, r.Offset, r.ProducerID)
	if before := w.stages.producerIDs[r.ProducerID]; before != nil && before != s {
		w.report(kindProducerID, "the clusters of nodes %d and %d give out the id %d", before.nodes[0].id, s.nodes[0].id, r.ProducerID)
	}
	w.stages.producerIDs[r.ProducerID] = s
	if a["end"] != abort {
		t.records = append(t.records, stagedRecord{r.Offset, string(r.Key), string(r.Value)})
	}
}

func (w *world) commitStaged(a arguments) bool {
	t := w.stagedTopic(a)
	w.commitTo(w.stages.ownerOf(t), t, a["group"])
	return true
}

// commitTo lets a group commit behind the topic's last record.
func (w *world) commitTo(s *site, t *stagedTopic, number int) {
	group, next := stagedGroups(t)[number%2], int64(0)
	if len(t.records) > 0 {
		next = t.records[len(t.records)-1].offset + 1
	}
	var offsets kadm.Offsets
	offsets.AddOffset(t.name, 0, next, -1)
	w.asClient(s, "commit in "+t.name, func(ctx context.Context, c *kgo.Client) error {
		return kadm.NewClient(c).CommitAllOffsets(ctx, group, offsets)
	})
	t.offsets[group] = next
}

// setStagedLink cuts or repairs the routes between the two sides.
func (w *world) setStagedLink(cut bool) {
	for _, a := range w.stages.sides[0].members() {
		for _, b := range w.stages.sides[1].members() {
			w.network.SetCut(a.id, b.id, cut)
			w.network.SetCut(b.id, a.id, cut)
		}
	}
	w.stages.topics[1].mayHalt = true
}

// stayApart deletes a key of the compacted topic, and keeps the sides apart until its tombstone is gone.
func (w *world) stayApart(a arguments) bool {
	t := w.stages.topics[1]
	w.setStagedLink(true)
	w.writeTo(w.stages.ownerOf(t), t, arguments{"key": a["key"], "tombstone": 1})
	for range 5 {
		time.Sleep(stagedDeleteRetention / 2)
		w.writeTo(w.stages.ownerOf(t), t, arguments{"key": lostKey})
	}
	w.setStagedLink(false)
	return true
}

// writeAstray sends a producer to the side that does not own a topic. It has to be refused, or the owner has to report it.
func (w *world) writeAstray(a arguments) bool {
	t := w.stagedTopic(a)
	err := w.tryAsClient(w.stages.otherSideOf(t), func(ctx context.Context, c *kgo.Client) error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: t.name, Key: []byte("astray"), Value: []byte("of a forgotten producer")}).FirstErr()
	})
	switch {
	case err != nil:
		return true
	case t.followed:
		w.fail(kindReadOnly, "the copy of %s takes a write", t.name)
	}
	t.diverged = true
	if !w.within(healthyTimeout, func() bool { return w.stagedStatus(w.stages.ownerOf(t), t).WrittenAtSource > 0 }) {
		w.report(kindSwitch, "both sides take writes to %s, and the status does not say so", t.name)
	}
	return true
}
