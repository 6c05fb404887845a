package fence

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// The topic setting of a fence. Value is the size of a transaction's marker, to which Kafka applies the limit too. A
// batch of one record with up to 10 bytes of key and value is no larger, and passes.
const (
	Setting = "max.message.bytes"
	Value   = "78"
)

// ownSettings returns the settings that topics have themselves, and the errors by topic.
func ownSettings(ctx context.Context, cluster kmsg.Requestor, topics []string) (map[string]map[string]string, map[string]error) {
	var r kmsg.DescribeConfigsRequest
	for _, topic := range topics {
		r.Resources = append(r.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic})
	}
	own := make(map[string]map[string]string)
	return own, each(ctx, cluster, &r, topics, func(resp *kmsg.DescribeConfigsResponse, failed map[string]error) {
		for _, one := range resp.Resources {
			own[one.ResourceName], failed[one.ResourceName] = make(map[string]string), client.ResponseError(one.ErrorCode, one.ErrorMessage)
			for _, c := range one.Configs {
				if c.Source == kmsg.ConfigSourceDynamicTopicConfig && c.Value != nil {
					own[one.ResourceName][c.Name] = *c.Value
				}
			}
		}
	})
}

// set gives topics values of Setting; "" removes it. It returns the errors by topic.
func set(ctx context.Context, cluster kmsg.Requestor, values map[string]string) map[string]error {
	var r kmsg.IncrementalAlterConfigsRequest
	topics := slices.Sorted(maps.Keys(values))
	for _, topic := range topics {
		c := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: Setting, Op: kmsg.IncrementalAlterConfigOpDelete}
		if values[topic] != "" {
			c.Op, c.Value = kmsg.IncrementalAlterConfigOpSet, new(values[topic])
		}
		r.Resources = append(r.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{c},
		})
	}
	failed := each(ctx, cluster, &r, topics, func(resp *kmsg.IncrementalAlterConfigsResponse, failed map[string]error) {
		for _, one := range resp.Resources {
			failed[one.ResourceName] = client.ResponseError(one.ErrorCode, one.ErrorMessage)
		}
	})
	if len(topics) > 0 && errors.Is(failed[topics[0]], kerr.UnsupportedVersion) {
		return replace(ctx, cluster, topics, values)
	}
	return failed
}

// replace is set for Kafka before 2.3, which can only replace all settings of a topic.
func replace(ctx context.Context, cluster kmsg.Requestor, topics []string, values map[string]string) map[string]error {
	own, unknown := ownSettings(ctx, cluster, topics)
	topics = slices.DeleteFunc(topics, func(topic string) bool { return unknown[topic] != nil })
	var r kmsg.AlterConfigsRequest
	for _, topic := range topics {
		own[topic][Setting] = values[topic]
		if values[topic] == "" {
			delete(own[topic], Setting)
		}
		resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
		for name, value := range own[topic] {
			resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: &value})
		}
		r.Resources = append(r.Resources, resource)
	}
	maps.Copy(unknown, each(ctx, cluster, &r, topics, func(resp *kmsg.AlterConfigsResponse, failed map[string]error) {
		for _, one := range resp.Resources {
			failed[one.ResourceName] = client.ResponseError(one.ErrorCode, one.ErrorMessage)
		}
	}))
	return unknown
}
