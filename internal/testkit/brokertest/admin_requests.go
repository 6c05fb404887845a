package brokertest

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Alteration sets a value, or deletes the setting if the value is empty.
func Alteration(name, value string) kadm.AlterConfig {
	if value == "" {
		return kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name}
	}
	return kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value}
}

// MustAlter returns a function that fails the test unless a request to alter configs has succeeded for every resource.
func MustAlter(t *testing.T) func(kadm.AlterConfigsResponses, error) {
	return func(responses kadm.AlterConfigsResponses, err error) {
		t.Helper()
		must(t, err)
		for _, r := range responses {
			if r.Err != nil {
				t.Fatalf("alter %s: %v: %s", r.Name, r.Err, r.ErrMessage)
			}
		}
	}
}

// AlterBrokers changes one setting of some brokers, or of all.
func AlterBrokers(t *testing.T, admin *kadm.Client, name, value string, brokers ...int32) {
	t.Helper()
	MustAlter(t)(admin.AlterBrokerConfigs(Context(t), []kadm.AlterConfig{Alteration(name, value)}, brokers...))
}

// LeaderOf waits until a partition has a leader, and returns its id.
func LeaderOf(ctx context.Context, t *testing.T, admin *kadm.Client, topic string, partition int32) int {
	t.Helper()
	for {
		m, err := admin.Metadata(ctx, topic)
		must(t, err)
		if leader := m.Topics[topic].Partitions[partition].Leader; leader > 0 {
			return int(leader)
		}
	}
}

// Retention is a topic's retention.ms as a node has it.
func Retention(t *testing.T, node *Broker, topic string) string {
	t.Helper()
	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.Version = 1
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName, resource.ConfigNames = kmsg.ConfigResourceTypeTopic, topic, []string{"retention.ms"}
	ask.Resources = append(ask.Resources, resource)
	for _, r := range node.Raw(t).Ask(ask).(*kmsg.DescribeConfigsResponse).Resources {
		for _, config := range r.Configs {
			if config.Value != nil {
				return *config.Value
			}
		}
	}
	return "not known"
}
