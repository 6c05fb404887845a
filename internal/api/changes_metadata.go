package api

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/settings"
)

// metadataKey is that of Metadata, by which topics are created too.
const metadataKey = 3

// describe is a topic as it stands in an image: enough to create it again.
func describe(image *meta.Image, name string) []fact {
	facts := []fact{{"topic", name}}
	topic := image.Topics.ByName(name)
	if topic == nil {
		return facts
	}
	facts = append(facts, fact{"partitions", strconv.Itoa(len(topic.Partitions))})
	if len(topic.Partitions) > 0 {
		facts = append(facts, fact{"replicas", strconv.Itoa(len(topic.Partitions[0].Target()))})
	}
	var set []string
	values := image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: name})
	for _, key := range slices.Sorted(maps.Keys(values)) {
		set = append(set, key+"="+values[key])
	}
	if len(set) > 0 {
		facts = append(facts, fact{"settings", strings.Join(set, " ")})
	}
	return append(facts, fact{"id", topic.ID.String()})
}

func (c *change) topicsCreated(r *kmsg.CreateTopicsRequest, answer *kmsg.CreateTopicsResponse) {
	after, what := c.h.Image(), "Topic created"
	if undeletes(r) {
		what = "Topic undeleted"
	}
	for i := range answer.Topics {
		if outcome, ok := c.came(answer.Topics[i].ErrorCode); ok && !r.ValidateOnly {
			c.add(what, outcome, describe(after, answer.Topics[i].Topic)...)
		}
	}
}

// topicsCreatedByAsking: a client has asked for the metadata of a topic that was not there.
func (c *change) topicsCreatedByAsking(created controller.CreateTopicsResult) {
	after := c.h.Image()
	for i := range created.Topics {
		if created.Topics[i].Err == nil {
			c.add("Topic created", []fact{{"reason", "a client has asked for it (auto.create.topics.enable)"}},
				describe(after, created.Topics[i].Name)...)
		}
	}
}

func (c *change) topicsDeleted(answer *kmsg.DeleteTopicsResponse) {
	for _, t := range answer.Topics {
		if outcome, ok := c.came(t.ErrorCode); ok && t.Topic != nil {
			c.add("Topic deleted", outcome, describe(c.before, *t.Topic)...)
		}
	}
}

func (c *change) partitionsAdded(r *kmsg.CreatePartitionsRequest, answer *kmsg.CreatePartitionsResponse) {
	for i, t := range answer.Topics {
		topic := c.before.Topics.ByName(t.Topic)
		if outcome, ok := c.came(t.ErrorCode); ok && topic != nil && !r.ValidateOnly {
			c.add("Partitions added", outcome, fact{"topic", t.Topic},
				fact{"old", strconv.Itoa(len(topic.Partitions))}, fact{"new", strconv.Itoa(int(r.Topics[i].Count))})
		}
	}
}

func (c *change) settingsReplaced(r *kmsg.AlterConfigsRequest, answer *kmsg.AlterConfigsResponse) {
	for i, asked := range r.Resources {
		resource := named(asked.ResourceType, asked.ResourceName)
		names := slices.Collect(maps.Keys(c.before.Configs.Of(resource)))
		for _, s := range asked.Configs {
			names = append(names, s.Name)
		}
		if outcome, ok := c.came(answer.Resources[i].ErrorCode); ok && !r.ValidateOnly {
			c.settings(resource, names, outcome)
		}
	}
}

func (c *change) settingsAltered(r *kmsg.IncrementalAlterConfigsRequest, answer *kmsg.IncrementalAlterConfigsResponse) {
	for i, asked := range r.Resources {
		var names []string
		for _, s := range asked.Configs {
			names = append(names, s.Name)
		}
		if outcome, ok := c.came(answer.Resources[i].ErrorCode); ok && !r.ValidateOnly {
			c.settings(named(asked.ResourceType, asked.ResourceName), names, outcome)
		}
	}
}

// named is a resource as the image has it: a broker's name is its number.
func named(t kmsg.ConfigResourceType, name string) meta.Resource {
	r := meta.Resource{Type: meta.ResourceType(t), Name: name}
	if node, err := strconv.Atoi(name); err == nil && r.Type == meta.BrokerResource {
		r.Name = strconv.Itoa(node)
	}
	return r
}

// settings tells of those that have another value than before.
func (c *change) settings(of meta.Resource, names []string, outcome []fact) {
	kinds := map[meta.ResourceType]string{meta.TopicResource: "topic", meta.BrokerResource: "broker", meta.GroupResource: "group"}
	whose := fact{kinds[of.Type], of.Name}
	if of == (meta.Resource{Type: meta.BrokerResource}) {
		whose.value = "all"
	}
	after := c.h.Image()
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		old, was := c.before.Configs.Of(of)[name]
		now, is := after.Configs.Of(of)[name]
		if was != is || old != now {
			c.add("Setting altered", outcome, whose, fact{"setting", name},
				fact{"old", c.h.told(c.before, of, name)}, fact{"new", c.h.told(after, of, name)})
		}
	}
}

// told is a setting's value for the log: that in force where the resource has none itself.
func (h *Handler) told(image *meta.Image, of meta.Resource, name string) string {
	if of.Type == meta.BrokerResource {
		// What is not known may be a secret, as in Kafka.
		if d, ok := settings.LookupBroker(name); !ok || d.Sensitive {
			return "(hidden)"
		}
	}
	if value, ok := image.Configs.Of(of)[name]; ok {
		return value
	}
	var e settings.Effective
	var ok bool
	switch topic := image.Topics.ByName(of.Name); {
	case of.Type == meta.GroupResource:
		e, ok = image.GroupLayers(of.Name, h.Node, h.Static).GroupSetting(name)
	case of.Type == meta.TopicResource && topic != nil:
		e, ok = h.topicLayers(image, topic).TopicSetting(name)
	case of.Type == meta.BrokerResource && (of.Name == "" || of.Name == strconv.Itoa(int(h.Node))):
		layers := h.brokerLayers(image, h.Node)
		layers.Broker = nil
		e, ok = layers.BrokerSetting(name)
	}
	if !ok || e.IsNull {
		return "(not set)"
	}
	return e.Value + " (default)"
}

// partitionsText is such as "0: 1,2 → 2,3; 4: …".
func partitionsText(parts []string) fact { return fact{"partitions", strings.Join(parts, "; ")} }

func nodesText(nodes []model.NodeID) string {
	var text []string
	for _, n := range nodes {
		text = append(text, strconv.Itoa(int(n)))
	}
	return strings.Join(text, ",")
}

// partitionBefore is a partition as it was; nil where there was none.
func (c *change) partitionBefore(topic string, partition int32) *meta.Partition {
	return partitionIn(c.before, topic, partition)
}

func partitionIn(image *meta.Image, topic string, partition int32) *meta.Partition {
	t := image.Topics.ByName(topic)
	if t == nil || partition < 0 || int(partition) >= len(t.Partitions) {
		return nil
	}
	return &t.Partitions[partition]
}

func (c *change) reassigned(r *kmsg.AlterPartitionAssignmentsRequest, answer *kmsg.AlterPartitionAssignmentsResponse) {
	for i, t := range r.Topics {
		var parts []string
		var outcome []fact
		for j, asked := range t.Partitions {
			code := answer.Topics[i].Partitions[j].ErrorCode
			old := c.partitionBefore(t.Topic, asked.Partition)
			unsure, ok := c.came(code)
			if !ok || old == nil {
				continue
			}
			outcome = unsure
			if asked.Replicas == nil {
				parts = append(parts, fmt.Sprintf("%d: to %s cancelled", asked.Partition, nodesText(old.Target())))
				continue
			}
			parts = append(parts, fmt.Sprintf("%d: %s → %s", asked.Partition, nodesText(old.Target()), nodesText(nodes(asked.Replicas))))
		}
		if len(parts) > 0 {
			c.add("Partitions reassigned", outcome, fact{"topic", t.Topic}, partitionsText(parts))
		}
	}
}

func (c *change) elected(r *kmsg.ElectLeadersRequest, answer *kmsg.ElectLeadersResponse) {
	what := "Preferred leaders elected"
	if r.ElectionType == uncleanElection {
		what = "Leaders elected that may lack records"
	}
	after := c.h.Image()
	leader := func(p *meta.Partition) string {
		if p == nil || p.Leader == model.NoNode {
			return "none"
		}
		return strconv.Itoa(int(p.Leader))
	}
	for _, t := range answer.Topics {
		var parts []string
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				parts = append(parts, fmt.Sprintf("%d: %s → %s", p.Partition,
					leader(c.partitionBefore(t.Topic, p.Partition)), leader(partitionIn(after, t.Topic, p.Partition))))
			}
		}
		if len(parts) > 0 {
			c.add(what, nil, fact{"topic", t.Topic}, partitionsText(parts))
		}
	}
}

func (c *change) featuresUpdated(r *kmsg.UpdateFeaturesRequest, answer *kmsg.UpdateFeaturesResponse) {
	outcome, ok := c.came(answer.ErrorCode)
	if !ok || r.ValidateOnly {
		return
	}
	for _, u := range r.FeatureUpdates {
		old := c.before.Version.Level()
		if f, ok := meta.LookupDerivedFeature(u.Feature); ok {
			old = f.LevelAt(c.before.Version)
		}
		if old != u.MaxVersionLevel {
			c.add("Feature updated", outcome, fact{"feature", u.Feature},
				fact{"old", strconv.Itoa(int(old))}, fact{"new", strconv.Itoa(int(u.MaxVersionLevel))})
		}
	}
}

func (c *change) nodeChanged(what string, node int32, code int16) {
	if outcome, ok := c.came(code); ok {
		c.add(what, outcome, fact{"node", strconv.Itoa(int(node))})
	}
}
