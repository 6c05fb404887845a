package configs

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// topic is what the effect of a setting depends on.
type topic struct {
	others     map[string]string // the settings that interact with the changed one
	own        bool              // the topic overrides the changed setting
	partitions []kmsg.MetadataResponseTopicPartition
}

// checkTopics adds the effects of the steps on the topics that they apply to. name is the setting's topic-level name.
func (ch change) checkTopics(ctx context.Context, c endpoint.Call, name string, e *effect) error {
	all, err := ch.topics(ctx, c, name)
	if err != nil {
		return err
	}
	reached := all
	if ch.Kind != configs.Topic {
		reached = []topic{{}} // stands for new topics, and for those hidden from the user
		for _, t := range all {
			if !t.own {
				reached = append(reached, t)
			}
		}
		e.Note(fmt.Sprintf("It counts for new topics, and for those without a %s of their own: %d of the %d that you may see.",
			name, len(reached)-1, len(all)))
	}
	for _, s := range e.Steps {
		for _, t := range reached {
			if err := e.checkTopic(t, s); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *effect) checkTopic(t topic, s step) error {
	before, beforeErr := t.with(s.Before)
	after, afterErr := t.with(s.After)
	if err := errors.Join(beforeErr, afterErr); err != nil {
		return err
	}
	e.CheckTopic(before, after, t.partitions)
	return nil
}

// with resolves the topic's settings as a broker would if layer l were effective.
func (t topic) with(l configs.Layer) (settings.TopicValues, error) {
	values := map[string]string{}
	maps.Copy(values, t.others)
	if l.Value != nil {
		values[l.Name] = *l.Value
	}
	layers := settings.Layers{Topic: values, Static: values} // the layer has a topic's name or a broker's
	if len(t.partitions) > 0 {
		layers.ReplicationFactor = len(t.partitions[0].Replicas)
	}
	return layers.TopicValues()
}

// topics describes the owner if it is a topic, and otherwise all topics.
func (o owner) topics(ctx context.Context, c endpoint.Call, name string) (all []topic, _ error) {
	node, lookup := c.Cluster.Broker(c.Node), kmsg.NewPtrMetadataRequest()
	if o.Kind == configs.Topic {
		lookup.Topics = []kmsg.MetadataRequestTopic{{Topic: &o.Name}}
	}
	metadata, err := lookup.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	var ask kmsg.DescribeConfigsRequest
	names := []string{
		name, "cleanup.policy", "retention.ms", "retention.bytes", "flush.ms", "flush.messages", "message.timestamp.type",
		"remote.storage.enable", "remote.log.delete.on.disable", "local.retention.ms", "local.retention.bytes",
	}
	partitions := map[string][]kmsg.MetadataResponseTopicPartition{}
	for _, t := range metadata.Topics {
		if t.Topic != nil {
			partitions[*t.Topic] = t.Partitions
			ask.Resources = append(ask.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: *t.Topic, ConfigNames: names,
			})
		}
	}
	answer, err := ask.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	for _, r := range answer.Resources {
		t := topic{others: map[string]string{}, partitions: partitions[r.ResourceName]}
		for _, config := range r.Configs {
			if config.Name == name {
				t.own = config.Source == kmsg.ConfigSourceDynamicTopicConfig
			} else if config.Value != nil {
				t.others[config.Name] = *config.Value
			}
		}
		if r.ErrorCode == 0 || o.Kind == configs.Topic {
			all = append(all, t)
		}
	}
	return all, nil
}
