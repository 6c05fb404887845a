package copyback

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// prepare enters the partitions into the journal, creates those that Kafka lacks, and settles what an earlier run has left.
func (c *Copier) prepare(ctx context.Context) error {
	if err := withRetries(ctx, func() error { return c.createJournal(ctx) }); err != nil {
		return err
	}
	var entries []entry
	all := slices.Collect(maps.Values(c.partitions))
	for _, t := range c.plan.Topics {
		for index := range t.Partitions {
			if p := c.partitions[partitionKey{t.Topic, index}]; c.histories[p.partitionKey] == nil {
				entries = append(entries, entry{Topic: p.topic, Partition: index, Begin: &begin{TopicID: t.id, Common: p.offsets.common}})
			}
		}
	}
	if err := c.record(ctx, entries...); err != nil {
		return err
	}
	for _, t := range c.plan.Topics {
		if err := withRetries(ctx, func() error { return c.create(ctx, t) }); err != nil {
			return fmt.Errorf("create topic %s or its new partitions at Kafka: %w; create them there, and run the command again", t.Topic, err)
		}
	}
	if err := c.settleFillers(ctx); err != nil {
		return err
	}
	if err := withRetries(ctx, func() error { return c.refreshEnds(ctx, all) }); err != nil {
		return err
	}
	if err := c.newProducer(ctx); err != nil {
		return err
	}
	if err := c.settle(ctx, all); err != nil {
		return err
	}
	for _, p := range all {
		p.read, _ = p.offsets.next()
		p.producer = c.producer
		if p.doubt != nil {
			p.producer = p.doubt.producer
		}
	}
	c.began = time.Now()
	return c.readSettings(ctx)
}

// create creates a topic at Kafka, or the partitions that it lacks.
func (c *Copier) create(ctx context.Context, t TopicPlan) error {
	if t.NewPartitions == 0 {
		return nil
	}
	if t.NewPartitions < t.Partitions {
		grown, err := c.to.UpdatePartitions(ctx, int(t.Partitions), t.Topic)
		if err != nil || errors.Is(grown[t.Topic].Err, kerr.InvalidPartitions) { // an earlier attempt has added them
			return err
		}
		return client.Explain(grown[t.Topic].Err, grown[t.Topic].ErrMessage)
	}
	ours, err := c.from.ExistingTopics(ctx, t.Topic)
	if err != nil {
		return err
	}
	brokers, err := c.to.ListBrokers(ctx)
	if err != nil {
		return err
	}
	all, err := c.from.TopicSettings(ctx, t.Topic)
	if err != nil {
		return err
	}
	copied := map[string]*string{}
	for _, s := range all {
		if d, _ := settings.LookupTopic(s.Key); d.Own { // Kafka would refuse the topic
			continue
		}
		// Tiered storage is each cluster's own affair.
		tiering := strings.HasPrefix(s.Key, "remote.") || strings.HasPrefix(s.Key, "local.")
		if s.Source == kmsg.ConfigSourceDynamicTopicConfig && !tiering || s.Key == "cleanup.policy" || s.Key == "retention.ms" {
			copied[s.Key] = s.Value
		}
	}
	replicas := min(len(ours[t.Topic].Partitions[0].Replicas), len(brokers))
	made, err := c.to.CreateTopic(ctx, t.Partitions, int16(replicas), copied, t.Topic)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return client.Explain(err, made.ErrMessage)
}

// newProducer gets a producer id from Kafka.
func (c *Copier) newProducer(ctx context.Context) (err error) {
	if c.producer, err = c.initProducer(ctx, nil); err != nil {
		return fmt.Errorf("get a producer id from Kafka: %w", err)
	}
	return nil
}

func (c *Copier) initProducer(ctx context.Context, transactionalID *string) (p producer, _ error) {
	err := withRetries(ctx, func() error {
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID, request.TransactionTimeoutMillis = transactionalID, fillerTimeoutMs
		answer, err := request.RequestWith(ctx, c.to)
		if err != nil {
			return err
		}
		p = producer{ID: answer.ProducerID, Epoch: answer.ProducerEpoch}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	return p, err
}
