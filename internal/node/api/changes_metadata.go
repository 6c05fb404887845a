package api

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/change"
)

// recordTopic records a topic as it is in an image, with all that is needed to create it again.
func (c *changeTracker) recordTopic(action string, o outcome, image *meta.Image, name string, more ...change.Detail) {
	var details []change.Detail
	if topic := image.Topics.ByName(name); topic != nil {
		details = append(details, change.Number("partitions", len(topic.Partitions)))
		if len(topic.Partitions) > 0 {
			details = append(details, change.Number("replicas", len(topic.Partitions[0].Target())))
		}
		var set []string
		values := image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: name})
		for _, key := range slices.Sorted(maps.Keys(values)) {
			set = append(set, key+"="+values[key])
		}
		if len(set) > 0 {
			details = append(details, change.Config("settings", strings.Join(set, " ")))
		}
		details = append(details, change.Text("id", topic.ID.String()))
	}
	c.record(action, o, change.Topic.Named(name), append(details, more...)...)
}

func (c *changeTracker) topicsCreated(r *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) {
	after, action := c.h.Image(), "Topic created"
	if isUndelete(r) {
		action = "Topic undeleted"
	}
	for i := range resp.Topics {
		if t := &resp.Topics[i]; !r.ValidateOnly {
			c.recordTopic(action, c.outcomeOf(t.ErrorCode), after, t.Topic)
		}
	}
}

// topicsAutoCreated records the topics that a Metadata request has created.
func (c *changeTracker) topicsAutoCreated(created controller.CreateTopicsResult) {
	after, reason := c.h.Image(), change.Text("reason", "a client has asked for it (auto.create.topics.enable)")
	for i := range created.Topics {
		if created.Topics[i].Err == nil {
			c.recordTopic("Topic created", changed, after, created.Topics[i].Name, reason)
		}
	}
}

func (c *changeTracker) topicsDeleted(_ *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) {
	for _, t := range resp.Topics {
		if t.Topic != nil {
			c.recordTopic("Topic deleted", c.outcomeOf(t.ErrorCode), c.before, *t.Topic)
		}
	}
}

func (c *changeTracker) partitionsAdded(r *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) {
	for i, t := range resp.Topics {
		if topic := c.before.Topics.ByName(t.Topic); topic != nil && !r.ValidateOnly {
			c.record("Partitions added", c.outcomeOf(t.ErrorCode), change.Topic.Named(t.Topic),
				change.Number("old", len(topic.Partitions)), change.Number("new", r.Topics[i].Count))
		}
	}
}

func (c *changeTracker) settingsReplaced(r *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) {
	for i, asked := range r.Resources {
		resource := configResource(asked.ResourceType, asked.ResourceName)
		names := slices.Collect(maps.Keys(c.before.Configs.Of(resource)))
		for _, s := range asked.Configs {
			names = append(names, s.Name)
		}
		if !r.ValidateOnly {
			c.recordSettings(resource, names, c.outcomeOf(resp.Resources[i].ErrorCode))
		}
	}
}

func (c *changeTracker) settingsAltered(r *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) {
	for i, asked := range r.Resources {
		var names []string
		for _, s := range asked.Configs {
			names = append(names, s.Name)
		}
		if !r.ValidateOnly {
			c.recordSettings(configResource(asked.ResourceType, asked.ResourceName), names, c.outcomeOf(resp.Resources[i].ErrorCode))
		}
	}
}

// configResource returns a resource under the name that it has in the image, where a broker's id is in canonical form.
func configResource(t kmsg.ConfigResourceType, name string) meta.Resource {
	r := meta.Resource{Type: meta.ResourceType(t), Name: name}
	if node, err := strconv.Atoi(name); err == nil && r.Type == meta.BrokerResource {
		r.Name = strconv.Itoa(node)
	}
	return r
}

// recordSettings records those of the named settings whose value differs from before the request, or may yet.
func (c *changeTracker) recordSettings(of meta.Resource, names []string, o outcome) {
	types := map[meta.ResourceType]change.ResourceType{
		meta.TopicResource: change.Topic, meta.BrokerResource: change.Broker, meta.GroupResource: change.Group,
		meta.SubscriptionResource: change.Subscription, meta.PrincipalGroupResource: change.PrincipalGroup,
		meta.TopicPolicyResource: change.TopicPolicy,
	}
	resource := types[of.Type].Named(of.Name)
	if of == (meta.Resource{Type: meta.BrokerResource}) {
		resource.Name = "all"
	}
	after := c.h.Image()
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		old, was := c.before.Configs.Of(of)[name]
		now, is := after.Configs.Of(of)[name]
		text := "(unknown)"
		if was != is || old != now {
			text = c.h.settingText(after, of, name)
		} else if o != maybeChanged {
			continue
		}
		c.recordConfig("Setting altered", o, resource, change.Text("setting", name),
			change.Text("old", c.h.settingText(c.before, of, name)), change.Text("new", text))
	}
}

// settingText renders the value of a setting. If the resource has no value of its own, it renders the default in force.
func (h *Handler) settingText(image *meta.Image, of meta.Resource, name string) string {
	if of.Type == meta.BrokerResource {
		// An unknown setting may be a secret, as in Kafka.
		if d, ok := settings.BrokerScope.Lookup(name); !ok || d.Sensitive {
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

func nodesText(nodes []model.NodeID) string {
	var text []string
	for _, n := range nodes {
		text = append(text, strconv.Itoa(int(n)))
	}
	return strings.Join(text, ",")
}

// partitionIn returns a partition of an image, or nil if there is none.
func partitionIn(image *meta.Image, topic string, partition int32) *meta.Partition {
	t := image.Topics.ByName(topic)
	if t == nil || partition < 0 || int(partition) >= len(t.Partitions) {
		return nil
	}
	return &t.Partitions[partition]
}

func (c *changeTracker) reassigned(r *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse) {
	for i, t := range r.Topics {
		var parts []string
		last := notChanged
		for j, asked := range t.Partitions {
			o, old := c.outcomeOf(resp.Topics[i].Partitions[j].ErrorCode), partitionIn(c.before, t.Topic, asked.Partition)
			if o == notChanged || old == nil {
				continue
			}
			last = o
			if asked.Replicas == nil {
				parts = append(parts, fmt.Sprintf("%d: to %s cancelled", asked.Partition, nodesText(old.Target())))
				continue
			}
			parts = append(parts, fmt.Sprintf("%d: %s → %s", asked.Partition, nodesText(old.Target()),
				nodesText(toNodeIDs(asked.Replicas))))
		}
		c.record("Partitions reassigned", last, change.Topic.Named(t.Topic), change.Text("partitions", strings.Join(parts, "; ")))
	}
}

func (c *changeTracker) elected(r *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
	action := "Preferred leaders elected"
	if r.ElectionType == uncleanElection {
		action = "Leaders elected that may lack records"
	}
	after := c.h.Image()
	leader := func(p *meta.Partition) string {
		if p == nil || p.Leader == model.NoNode {
			return "none"
		}
		return strconv.Itoa(int(p.Leader))
	}
	for _, t := range resp.Topics {
		var parts []string
		all := notChanged
		for _, p := range t.Partitions {
			if o := c.outcomeOf(p.ErrorCode); o != notChanged {
				all = max(all, o)
				parts = append(parts, fmt.Sprintf("%d: %s → %s", p.Partition,
					leader(partitionIn(c.before, t.Topic, p.Partition)), leader(partitionIn(after, t.Topic, p.Partition))))
			}
		}
		c.record(action, all, change.Topic.Named(t.Topic), change.Text("partitions", strings.Join(parts, "; ")))
	}
}

func (c *changeTracker) featuresUpdated(r *kmsg.UpdateFeaturesRequest, resp *kmsg.UpdateFeaturesResponse) {
	if r.ValidateOnly {
		return
	}
	for _, u := range r.FeatureUpdates {
		old := c.before.Version.Level()
		if f, ok := meta.LookupDerivedFeature(u.Feature); ok {
			old = f.Level
		}
		if old != u.MaxVersionLevel {
			c.record("Feature updated", c.outcomeOf(resp.ErrorCode), change.Feature.Named(u.Feature),
				change.Number("old", old), change.Number("new", u.MaxVersionLevel))
		}
	}
}

func (c *changeTracker) nodeChanged(action string, node int32, code int16) {
	c.record(action, c.outcomeOf(code), change.Node.Named(strconv.Itoa(int(node))))
}
