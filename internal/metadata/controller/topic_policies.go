package controller

import (
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// violationsShownMax is how many violations of one topic an error names.
const violationsShownMax = 4

// PolicyCheck checks the changes of one command against the topic policies. What a topic does not set, it inherits from the
// cluster's defaults, and then from the brokers' files.
type PolicyCheck struct {
	image    *meta.Image
	policies meta.TopicPolicies
	added    map[string]int // the partitions that the command has added, by prefix
	// Defaults has what topics inherit.
	Defaults settings.Layers
	// Ignores, if not nil, selects policies that do not count.
	Ignores func(topicpolicy.Policy) bool
}

// NewPolicyCheck returns a check against the policies of an image.
func NewPolicyCheck(image *meta.Image, cluster meta.ClusterSettings) *PolicyCheck {
	return &PolicyCheck{
		image: image, policies: image.Configs.TopicPolicies(), added: make(map[string]int),
		Defaults: cluster.In(image),
	}
}

// policyTopic describes a topic with its own settings, which replace those of layers.
func policyTopic(name string, partitions []meta.Partition, own map[string]string, layers settings.Layers) topicpolicy.Topic {
	layers.Topic, layers.ReplicationFactor = own, len(partitions[0].Target())
	t := topicpolicy.Topic{Name: name, Partitions: len(partitions), ReplicationFactor: layers.ReplicationFactor}
	for i := range partitions {
		factor := len(partitions[i].Target())
		t.ReplicationFactor, t.ReplicationFactorMax = min(t.ReplicationFactor, factor), max(t.ReplicationFactorMax, factor)
	}
	t.Setting = func(name string) (string, bool) {
		e, ok := layers.TopicSetting(name)
		return e.Value, ok
	}
	return t
}

func (c *PolicyCheck) ownSettings(topic string) map[string]string {
	return c.image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic})
}

// violations returns what a change of a topic makes worse. describe is called only if a policy applies.
func (c *PolicyCheck) violations(
	topic string, more int, describe func() (before *topicpolicy.Topic, after topicpolicy.Topic),
) (found []topicpolicy.Violation) {
	policies := c.policies.Of(topic)
	if len(policies) == 0 {
		return nil
	}
	before, after := describe()
	for _, p := range policies {
		if c.Ignores == nil || !c.Ignores(p.Policy) {
			found = append(found, p.Check(before, after)...)
			found = append(found, p.CheckTotal(topic, p.Partitions+c.added[p.Prefix], more)...)
		}
	}
	return found
}

// violationError returns nil if there are no violations.
func violationError(found []topicpolicy.Violation) *wire.Error {
	if len(found) == 0 {
		return nil
	}
	var texts []string
	for _, v := range found[:min(len(found), violationsShownMax)] {
		texts = append(texts, v.String())
	}
	return wire.Errorf(kerr.PolicyViolation, "%s. Keep to the policy, or have it changed with chronik policy set.", strings.Join(texts, "; "))
}

// Create checks a topic that is created, undeleted or restored.
func (c *PolicyCheck) Create(topic string, partitions []meta.Partition, own map[string]string) *wire.Error {
	return violationError(c.violations(topic, len(partitions), func() (*topicpolicy.Topic, topicpolicy.Topic) {
		return nil, policyTopic(topic, partitions, own, c.Defaults)
	}))
}

// Add counts the partitions that the command adds to a topic, once no other check can refuse them.
func (c *PolicyCheck) Add(topic string, partitions int) {
	for _, p := range c.policies.Of(topic) {
		c.added[p.Prefix] += partitions
	}
}

// grow checks that a topic gets more partitions.
func (c *PolicyCheck) grow(t *meta.Topic, more int) *wire.Error {
	return violationError(c.violations(t.Name, more, func() (*topicpolicy.Topic, topicpolicy.Topic) {
		before := policyTopic(t.Name, t.Partitions, c.ownSettings(t.Name), c.Defaults)
		after := before
		after.Partitions += more
		return &before, after
	}))
}

// reassign checks that a partition goes from one number of replicas to another.
func (c *PolicyCheck) reassign(topic string, from, to []model.NodeID) *wire.Error {
	return violationError(c.violations(topic, 0, func() (*topicpolicy.Topic, topicpolicy.Topic) {
		with := func(replicas []model.NodeID) topicpolicy.Topic {
			return policyTopic(topic, []meta.Partition{{Replicas: replicas}}, c.ownSettings(topic), c.Defaults)
		}
		return new(with(from)), with(to)
	}))
}

// Alter returns what gets worse if a topic has other settings of its own.
func (c *PolicyCheck) Alter(t *meta.Topic, own map[string]string) []topicpolicy.Violation {
	return c.violations(t.Name, 0, func() (*topicpolicy.Topic, topicpolicy.Topic) {
		return new(policyTopic(t.Name, t.Partitions, c.ownSettings(t.Name), c.Defaults)), policyTopic(t.Name, t.Partitions, own, c.Defaults)
	})
}

// Violations is Alter, but also returns the violations that the topic has already.
func (c *PolicyCheck) Violations(t *meta.Topic, own map[string]string) []topicpolicy.Violation {
	return c.violations(t.Name, 0, func() (*topicpolicy.Topic, topicpolicy.Topic) {
		return nil, policyTopic(t.Name, t.Partitions, own, c.Defaults)
	})
}

// alterDefaults checks new settings of a broker, or of all, since they alter every topic that inherits them. It visits
// the topics only if a default of theirs changes.
func (c *PolicyCheck) alterDefaults(broker meta.Resource, values map[string]string) *wire.Error {
	before, after := c.Defaults, c.Defaults
	if broker.Name != "" {
		before.Broker, after.Broker = c.image.Configs.Of(broker), values
	} else {
		after.BrokerDefault = values
	}
	if c.policies.Len() == 0 || maps.Equal(topicDefaults(before), topicDefaults(after)) {
		return nil
	}
	for _, t := range c.image.Topics.Sorted() {
		err := violationError(c.violations(t.Name, 0, func() (*topicpolicy.Topic, topicpolicy.Topic) {
			own := c.ownSettings(t.Name)
			return new(policyTopic(t.Name, t.Partitions, own, before)), policyTopic(t.Name, t.Partitions, own, after)
		}))
		if err != nil {
			return wire.Errorf(kerr.PolicyViolation, "Topics inherit this default; give them a value of their own first. With it, %s", err.Message)
		}
	}
	return nil
}

// topicDefaults returns the defaults that brokers' settings give to topics.
func topicDefaults(layers settings.Layers) map[string]string {
	values := make(map[string]string)
	for _, e := range layers.TopicSettings() {
		if e.Source != settings.FromDefault {
			values[e.Name] = e.Value
		}
	}
	return values
}
