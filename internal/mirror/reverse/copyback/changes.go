package copyback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// prepare does the setup before the first batch is sent. It enters new partitions into the journal, creates the topics
// and partitions that Kafka lacks, and resolves the open transactions and unconfirmed batches of an earlier run.
func (c *Copier) prepare(ctx context.Context) error {
	if err := c.createJournal(ctx); err != nil {
		return err
	}
	var entries []entry
	for _, p := range c.all {
		if c.histories[p.partitionKey] != p.history {
			entries = append(entries, entry{Topic: p.topic, Partition: p.index, Begin: &p.begin})
		}
	}
	if err := c.announce(ctx, entries); err != nil {
		return err
	}
	for _, t := range c.plan.Topics {
		if err := withRetries(ctx, func() error { return c.createAtKafka(ctx, t) }); err != nil {
			return fmt.Errorf("create topic %s or its new partitions at Kafka: %w; create them there, and run the command again", t.Topic, err)
		}
	}
	if err := inOrder(ctx, c.resetFillers, c.newProducer); err != nil {
		return err
	}
	if err := withRetries(ctx, func() error { return c.resolveUnconfirmed(ctx, c.all) }); err != nil { // new partitions take a moment
		return err
	}
	for _, p := range c.all {
		p.readOffset, p.producer = p.offsets.next().Chronik, c.producer
		if p.unconfirmedBatch != nil {
			p.producer = p.unconfirmedBatch.producer
		}
	}
	return c.readSettings(ctx)
}

// announce enters changes at Kafka into the journal, and tells the mirror of them. It is called before they are made.
func (c *Copier) announce(ctx context.Context, entries []entry) error {
	if err := c.appendJournal(ctx, entries...); err != nil {
		return err
	}
	step := mirrorjob.CopyBackRecord
	if !c.announced {
		step, c.announced = mirrorjob.CopyBackBegin, true
	}
	if _, err := c.Step(ctx, step, c.Changes()); err != nil {
		return fmt.Errorf("record the changes at Kafka: %w", err)
	}
	return nil
}

// Changes returns what this run and earlier ones have changed at Kafka, or are about to.
func (c *Copier) Changes() (changes []mirrorjob.WayBack) {
	for _, t := range c.plan.Topics {
		w := mirrorjob.WayBack{Topic: t.Topic, Created: t.logs[0].isNew()}
		if before := t.logs[0].begin.KafkaPartitions; before != nil && !w.Created {
			w.AddedPartitions = max(t.Partitions-*before, 0)
		}
		for _, p := range t.logs {
			w.Offsets += len(p.commits)
			w.Trimmed = w.Trimmed || p.trimmed
			if p.finalEnds != nil {
				w.Ends = append(w.Ends, model.Offset(p.finalEnds.Kafka))
			}
		}
		changes = append(changes, w)
	}
	return changes
}

// createAtKafka creates a topic at Kafka with its settings from chronik, or adds the partitions that Kafka lacks.
func (c *Copier) createAtKafka(ctx context.Context, t TopicPlan) error {
	if t.NewPartitions == 0 {
		return nil
	}
	if t.NewPartitions < t.Partitions {
		grown, err := c.kafka.UpdatePartitions(ctx, int(t.Partitions), t.Topic)
		if err != nil || errors.Is(grown[t.Topic].Err, kerr.InvalidPartitions) { // an earlier attempt has added them
			return err
		}
		return client.Explain(grown[t.Topic].Err, grown[t.Topic].ErrMessage)
	}
	described, err := c.Chronik.ExistingTopics(ctx, t.Topic)
	if err != nil {
		return err
	}
	all, err := c.Chronik.TopicSettings(ctx, t.Topic)
	if err != nil {
		return err
	}
	copied := map[string]*string{}
	for _, s := range all {
		// Kafka would reject a setting that only chronik has. Tiered storage is configured for each cluster separately.
		d, _ := settings.LookupTopic(s.Key)
		tiering := strings.HasPrefix(s.Key, "remote.") || strings.HasPrefix(s.Key, "local.")
		topicOverride := s.Source == kmsg.ConfigSourceDynamicTopicConfig && !d.Own && !tiering
		// Kafka's defaults must not delete records that chronik keeps.
		if topicOverride || slices.Contains(loss.Settings(), s.Key) && !loss.IsOptionalDefault(s.Key, s.MaybeValue()) {
			copied[s.Key] = s.Value
		}
	}
	return ensureTopic(ctx, c.kafka, t.Topic, t.Partitions, len(described[t.Topic].Partitions[0].Replicas), copied)
}

// ensureTopic creates a topic unless it exists. It gets fewer replicas if the cluster has too few brokers.
func ensureTopic(ctx context.Context, in *client.Cluster, name string, partitions int32, replicas int, values map[string]*string) error {
	brokers, err := in.ListBrokers(ctx)
	if err != nil {
		return err
	}
	created, err := in.CreateTopic(ctx, partitions, int16(min(replicas, len(brokers))), values, name)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return client.Explain(err, created.ErrMessage)
}

// newProducer replaces c.producer with a new idempotent producer id from Kafka.
func (c *Copier) newProducer(ctx context.Context) (err error) {
	if c.producer, err = c.initProducer(ctx, nil); err != nil {
		return fmt.Errorf("get a producer id from Kafka: %w", err)
	}
	return nil
}

// initProducer sends InitProducerId to Kafka. transactionalID is nil for a producer that is only idempotent.
func (c *Copier) initProducer(ctx context.Context, transactionalID *string) (p producer, _ error) {
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID, request.TransactionTimeoutMillis = transactionalID, fillerTimeoutMs
	err := ask(ctx, c.kafka, request.RequestWith, func(response *kmsg.InitProducerIDResponse) error {
		p = producer{ID: response.ProducerID, Epoch: response.ProducerEpoch}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	return p, err
}

// Undone is the outcome of Undo.
type Undone struct {
	// Changes has the changes that remain at Kafka, by topic.
	Changes map[string]*mirrorjob.WayBack
	// Staying describes those that nothing can undo, and Failed those for which Undo can be repeated.
	Staying, Failed loss.Account
}

// Undo takes back what earlier runs have changed in topics at Kafka, as far as possible. It restores the groups' offsets
// that have not changed since, and deletes the topics that it has created, unless others have written to them. Call it
// instead of Plan. It can be repeated after any interruption.
func (c *Copier) Undo(ctx context.Context, names []string) (*Undone, error) {
	var topics []Topic
	for _, name := range names {
		t := Topic{Name: name}
		for h := c.histories[partitionKey{name, 0}]; h != nil; h = c.histories[partitionKey{name, int32(len(t.Common))}] {
			t.ID, t.Common = h.begin.TopicID, append(t.Common, h.begin.Common)
		}
		if t.Common != nil {
			topics = append(topics, t)
		}
	}
	if err := c.resetFillers(ctx); err != nil {
		return nil, err
	}
	if err := c.load(ctx, topics); err != nil {
		return nil, err
	}
	if err := c.findStrays(ctx, c.existing); err != nil {
		return nil, err
	}
	u := &Undone{Changes: map[string]*mirrorjob.WayBack{}}
	if err := c.restoreOffsets(ctx, u); err != nil {
		return nil, err
	}
	for i, w := range c.Changes() {
		if err := c.undoTopic(ctx, c.plan.Topics[i], w, u); err != nil {
			return nil, err
		}
	}
	return u, nil
}

// undoTopic deletes a topic that the way back has created, or else adds to u what stays of its changes w.
func (c *Copier) undoTopic(ctx context.Context, t TopicPlan, w mirrorjob.WayBack, u *Undone) error {
	var copies int64
	var void []entry
	shared := false
	w.Ends = nil
	for _, p := range t.logs {
		copies += p.offsets.runs.records()
		if p.batchArrived() {
			copies += p.unconfirmedBatch.Runs.records()
		}
		shared = shared || p.strays.records > 0 || p.strays.open
		void = append(void, entry{Topic: p.topic, Partition: p.index, Void: true})
		w.Ends = append(w.Ends, model.Offset(p.kafkaEnd-p.strays.records)) // so the status still counts the strays
	}
	if w.Created && !shared {
		err := withRetries(ctx, func() error {
			if _, err := c.kafka.DeleteTopic(ctx, t.Topic); !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return err
			}
			return nil
		})
		if err == nil {
			u.Changes[t.Topic] = &mirrorjob.WayBack{Topic: t.Topic, Ends: make([]model.Offset, t.Partitions)}
			return c.appendJournal(ctx, void...)
		}
		u.Failed.Add(loss.KindTopic, t.Topic, "cannot delete it at Kafka: %v", err)
	}
	if w.Created && shared {
		u.Staying.Add(loss.KindTopic, t.Topic, "it was created at Kafka, and others have written to it there")
	}
	if copies > 0 {
		u.Staying.Add(loss.KindTopic, t.Topic, "Kafka keeps the %d records that were copied; a later way back goes on after them", copies)
	}
	if w.AddedPartitions > t.NewPartitions {
		u.Staying.Add(loss.KindTopic, t.Topic, "Kafka cannot remove the partitions that were added")
	}
	if w.Trimmed {
		u.Staying.Add(loss.KindTopic, t.Topic, "the records that were deleted at Kafka are gone")
	}
	u.Changes[t.Topic] = &w
	return nil
}

// restoreOffsets gives the groups at Kafka the offsets that they had before the way back.
func (c *Copier) restoreOffsets(ctx context.Context, u *Undone) error {
	byID := map[string]*groupPlan{}
	for _, p := range c.all {
		for id, earlier := range p.commits {
			if byID[id] == nil {
				byID[id] = &groupPlan{id: id, share: earlier.Share}
			}
			byID[id].commits = append(byID[id].commits, &commit{journaledCommit: *earlier, partition: p})
		}
	}
	plans := slices.SortedFunc(maps.Values(byID), func(a, b *groupPlan) int { return cmp.Compare(a.id, b.id) })
	if err := forEachGroup(ctx, plans, c.restoreGroup); err != nil {
		return fmt.Errorf("restore the groups' offsets at Kafka: %w", err)
	}
	_, u.Failed = summarize(plans)
	var entries []entry
	for _, g := range plans {
		if len(g.problems) == 0 && g.wentOn {
			u.Staying.Add(g.kind(), g.id, "it has gone on at Kafka, and keeps its offsets")
		}
		for _, o := range g.commits {
			delete(o.partition.commits, g.id)
			undone := &journaledCommit{Group: g.id, Kafka: noOffset}
			entries = append(entries, entry{Topic: o.partition.topic, Partition: o.partition.index, Commit: undone})
		}
	}
	return c.appendJournal(ctx, entries...)
}

// restoreGroup undoes g's commits. It drops those from g after which the group has gone on at Kafka.
func (c *Copier) restoreGroup(ctx context.Context, g *groupPlan) error {
	atKafka, err := fetchOffsets(kadm.RequireStable(ctx), c.kafka, g, c.copies)
	if err != nil {
		return err
	}
	restored, removed := kadm.Offsets{}, kadm.TopicsSet{}
	g.commits = slices.DeleteFunc(g.commits, func(o *commit) bool {
		p := o.partition
		switch now, exists := atKafka.Lookup(p.topic, p.index); {
		case !exists || now.At == o.Before:
		case now.At != o.Kafka:
			g.wentOn = true
			return true
		case o.Before == noOffset && !g.share:
			removed.Add(p.topic, p.index)
		default:
			restored.Add(kadm.Offset{Topic: p.topic, Partition: p.index, At: o.Before, LeaderEpoch: -1, Metadata: o.BeforeMetadata})
		}
		return false
	})
	if err := c.commit(ctx, g, restored); err != nil || len(removed) == 0 {
		return err
	}
	deleted, err := c.kafka.DeleteOffsets(ctx, g.id, removed)
	return cmp.Or(err, deleted.Error())
}
