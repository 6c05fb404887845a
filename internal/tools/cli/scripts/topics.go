package scripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
)

const topicsFlags = connectionFlags + " create list describe alter delete topic= partitions= replication-factor= config=* " +
	"if-not-exists if-exists exclude-internal"

// joinWait is how long --create waits for brokers that its replication factor needs. A JVM gives them a few seconds by starting slowly.
const joinWait = 10 * time.Second

// topics is kafka-topics.
func (c *call) topics(ctx context.Context) error {
	name := c.oneOf("create", "list", "describe", "alter", "delete")
	action, found := map[string]struct {
		run             func(context.Context) error
		needs, excludes string
	}{
		"create":   {c.createTopic, "topic", "if-exists exclude-internal"},
		"list":     {c.listTopics, "", "config partitions replication-factor if-exists if-not-exists"},
		"describe": {c.describeTopics, "", "config partitions replication-factor if-not-exists"},
		"alter":    {c.addPartitions, "topic partitions", "replication-factor if-not-exists exclude-internal"},
		"delete":   {c.deleteTopics, "topic", "config partitions replication-factor if-not-exists exclude-internal"},
	}[name]
	if !found {
		return kafkaErrorf("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
	}
	if name == "alter" && c.has("config") {
		return unsupportedf("--alter does not take --config; kafka-configs changes a topic's settings.")
	}
	for flag := range strings.FieldsSeq(action.excludes) {
		if c.has(flag) {
			return kafkaErrorf(`Option "[%s]" can't be used with option "[%s]"`, flag, name)
		}
	}
	if err := c.require(strings.Fields(action.needs)...); err != nil {
		return err
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	err := action.run(ctx)
	if err != nil {
		c.printf("Error while executing topic command : %v", err)
	}
	return err
}

// topicSpec describes a new topic. A number is -1 for the cluster's default.
type topicSpec struct {
	partitions, replicas int32
	settings             map[string]*string
}

// topicSpec reads --partitions, and the flags with the settings and the replication factor.
func (c *call) topicSpec(settingsFlag, replicasFlag string) (topicSpec, error) {
	settings := map[string]*string{}
	for _, pair := range c.values[settingsFlag] {
		key, value, found := strings.Cut(pair, "=")
		if !found {
			return topicSpec{}, kafkaErrorf(`requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".`)
		}
		settings[strings.TrimSpace(key)] = new(strings.TrimSpace(value))
	}
	partitions, err := c.number("partitions", -1)
	replicas, err2 := c.number(replicasFlag, -1)
	return topicSpec{partitions, replicas, settings}, cmp.Or(err, err2)
}

func (c *call) createTopic(ctx context.Context) error {
	name := c.value("topic")
	spec, err := c.topicSpec("config", "replication-factor")
	if err != nil {
		return err
	}
	if strings.ContainsAny(name, "._") {
		c.printf("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. " +
			"To avoid issues it is best to use either, but not both.")
	}
	switch {
	case c.has("replication-factor") && (spec.replicas < 1 || spec.replicas > math.MaxInt16):
		return kafkaErrorf("The replication factor must be between 1 and %d inclusive", math.MaxInt16)
	case c.has("partitions") && spec.partitions < 1:
		return kafkaErrorf("The partitions must be greater than 0")
	}
	err = c.create(ctx, name, spec)
	if errors.Is(err, kerr.TopicAlreadyExists) && c.has("if-not-exists") {
		return nil
	}
	if err == nil {
		c.printf("Created topic %s.", name)
	}
	return err
}

// create creates a topic, and waits until the brokers report it.
func (c *call) create(ctx context.Context, name string, spec topicSpec) error {
	joining, cancel := context.WithTimeout(ctx, min(joinWait, c.wait))
	defer cancel()
	replicas := int16(min(max(spec.replicas, math.MinInt16), math.MaxInt16))
	var created kadm.CreateTopicResponse
	err := whileStarting().Do(joining, func(err error) bool { return errors.Is(err, kerr.InvalidReplicationFactor) }, func() (err error) {
		created, err = c.cluster.CreateTopic(ctx, spec.partitions, replicas, spec.settings, name)
		return client.Explain(err, created.ErrMessage)
	})
	if err == nil && created.NumPartitions > 0 { // -1 without the DescribeConfigs ACL
		c.cluster.AwaitPartitions(ctx, map[string]int32{name: created.NumPartitions})
	}
	return err
}

// topicPattern compiles a pattern for whole names. As in Kafka, a comma means "or", and spaces and enclosing quotes are dropped.
func topicPattern(text string) (*regexp.Regexp, error) {
	text = strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(text), `"'`)
	_, err := regexp.Compile(text) // alone, since a)|(b would be valid in the parentheses
	whole, err2 := regexp.Compile("^(?:" + text + ")$")
	if err != nil || err2 != nil {
		return nil, kafkaErrorf("%s is an invalid regex.", text)
	}
	return whole, nil
}

// matchingTopics returns the topics that --topic matches, or all without it.
func (c *call) matchingTopics(ctx context.Context) (kadm.TopicDetails, error) {
	pattern, err := topicPattern(c.value("topic"))
	if err != nil {
		return nil, err
	}
	all, err := c.cluster.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(all.Topics, func(name string, t kadm.TopicDetail) bool {
		return c.has("topic") && !pattern.MatchString(name) || t.IsInternal && c.has("exclude-internal")
	})
	return all.Topics, nil
}

// existingTopics is matchingTopics for the actions that need a match, unless they have --if-exists.
func (c *call) existingTopics(ctx context.Context) (kadm.TopicDetails, error) {
	found, err := c.matchingTopics(ctx)
	if err == nil && len(found) == 0 && c.value("topic") != "" && !c.has("if-exists") {
		err = kafkaErrorf("Topic '%s' does not exist as expected", c.value("topic"))
	}
	return found, err
}

func (c *call) listTopics(ctx context.Context) error {
	found, err := c.matchingTopics(ctx)
	if err == nil {
		c.printf("%s", strings.Join(found.Names(), "\n"))
	}
	return err
}

func (c *call) describeTopics(ctx context.Context) error {
	found, err := c.existingTopics(ctx)
	if err != nil {
		return err
	}
	for _, t := range found.Sorted() {
		settings, err := c.cluster.TopicSettings(ctx, t.Topic)
		partitions, err2 := c.cluster.TopicPartitions(ctx, t.Topic)
		if err := cmp.Or(err, err2); err != nil {
			return err
		}
		var changed []string
		for _, s := range settings {
			if s.Source != kmsg.ConfigSourceDefaultConfig {
				changed = append(changed, s.Key+"="+s.MaybeValue())
			}
		}
		c.printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s",
			t.Topic, model.UUID(t.ID), len(partitions), len(t.Partitions[0].Replicas), strings.Join(changed, ","))
		for _, p := range partitions {
			leader := "none"
			if p.LeaderID >= 0 {
				leader = fmt.Sprint(p.LeaderID)
			}
			c.printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s\tElr: %s\tLastKnownElr: %s",
				t.Topic, p.Partition, leader, commas(p.Replicas), commas(p.ISR), commas(p.EligibleLeaderReplicas), commas(p.LastKnownELR))
		}
	}
	return nil
}

func commas(nodes []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(nodes), "[]"), " ", ",")
}

func (c *call) addPartitions(ctx context.Context) error {
	count, err := c.number("partitions", 0)
	if err != nil {
		return err
	}
	return c.changeTopics(ctx, count, func(name string) error {
		answers, err := c.cluster.UpdatePartitions(ctx, int(count), name)
		return cmp.Or(err, client.Explain(answers[name].Err, answers[name].ErrMessage))
	})
}

func (c *call) deleteTopics(ctx context.Context) error {
	return c.changeTopics(ctx, 0, func(name string) error {
		answer, err := c.cluster.DeleteTopic(ctx, name)
		return client.Explain(err, answer.ErrMessage)
	})
}

// changeTopics changes each topic that matches, and waits until the brokers report its new number of partitions. It returns the
// first error.
func (c *call) changeTopics(ctx context.Context, partitions int32, change func(name string) error) error {
	found, first := c.existingTopics(ctx)
	changed := map[string]int32{}
	for _, name := range found.Names() {
		if err := change(name); err != nil {
			first = cmp.Or(first, err)
		} else {
			changed[name] = partitions
		}
	}
	c.cluster.AwaitPartitions(ctx, changed)
	return first
}

// offsets is kafka-get-offsets.
func (c *call) offsets(ctx context.Context) error {
	list, known := map[string]func(*kadm.Client, context.Context, ...string) (kadm.ListedOffsets, error){
		"latest": (*kadm.Client).ListEndOffsets, "-1": (*kadm.Client).ListEndOffsets,
		"earliest": (*kadm.Client).ListStartOffsets, "-2": (*kadm.Client).ListStartOffsets,
	}[cmp.Or(c.value("time"), "latest")]
	if !known {
		return unsupportedf("--time is latest or -1, or earliest or -2.")
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	topics, err := c.matchingTopics(ctx)
	if err != nil || len(topics) == 0 {
		return cmp.Or(err, kafkaErrorf("Error occurred: Could not match any topic-partitions with the specified filters"))
	}
	listed, err := list(c.cluster.Client, ctx, topics.Names()...)
	for _, t := range topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			if o, found := listed.Lookup(t.Topic, p.Partition); found && o.Err == nil {
				c.printf("%s:%d:%d", t.Topic, p.Partition, o.Offset)
			}
		}
	}
	return cmp.Or(err, listed.Error())
}
