package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// creation is the body of POST topic/create. A nil count means the cluster's default.
type creation struct {
	Name       string `json:"name"`
	Partitions *int32 `json:"partitions"`
	Replicas   *int16 `json:"replicas"`
	Settings   []struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	} `json:"settings"`
}

// target is the topic that the user has looked at. It includes the id, because another topic may have taken the name since.
type target struct {
	Name string `json:"name"`
	ID   string `json:"id"`
}

type growth struct {
	target
	Partitions int32 `json:"partitions"` // in all
}

func create(ctx context.Context, c endpoint.Call, asked creation) (done struct{}, _ error) {
	t := kmsg.CreateTopicsRequestTopic{
		Topic: asked.Name, NumPartitions: *cmp.Or(asked.Partitions, new(int32(-1))),
		ReplicationFactor: *cmp.Or(asked.Replicas, new(int16(-1))),
	}
	given := make(map[string]bool)
	for _, s := range asked.Settings {
		if given[s.Name] {
			return done, endpoint.Invalid("the setting %s is given twice", s.Name)
		}
		given[s.Name] = true
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: s.Name, Value: &s.Value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, c.Cluster.Seed())
	if err != nil {
		return done, outcomeUnknown(err)
	}
	for _, answer := range resp.Topics {
		if err = topicError(answer.ErrorCode, answer.ErrorMessage, "CREATE"); err == nil && answer.NumPartitions > 0 {
			c.Cluster.AwaitPartitions(ctx, map[string]int32{asked.Name: answer.NumPartitions})
		}
	}
	return done, err
}

func addPartitions(ctx context.Context, c endpoint.Call, asked growth) (done struct{}, _ error) {
	if _, err := asked.check(ctx, c); err != nil {
		return done, err
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: asked.Name, Count: asked.Partitions}}
	resp, err := req.RequestWith(ctx, c.Cluster.Seed())
	if err != nil {
		return done, outcomeUnknown(err)
	}
	for _, answer := range resp.Topics {
		if err = topicError(answer.ErrorCode, answer.ErrorMessage, "ALTER"); err == nil {
			c.Cluster.AwaitPartitions(ctx, map[string]int32{asked.Name: asked.Partitions})
		}
	}
	return done, err
}

// check returns the topic, or why the console will not delete, trim or expand it.
func (t target) check(ctx context.Context, c endpoint.Call) (none nodeinfo.Topic, _ error) {
	report, err := find(ctx, c, t.Name)
	switch {
	case err != nil:
		return none, err
	case report.Layout.Topics[0].ID != t.ID:
		return none, endpoint.Conflict("the topic was deleted, and a new one has its name. Look at the new one before you change it")
	case report.Layout.Topics[0].Internal:
		return none, endpoint.Invalid("this topic is internal, and the cluster depends on it as it is")
	}
	return report.Layout.Topics[0], nil
}

// outcomeUnknown wraps the error of a change request that got no response.
func outcomeUnknown(err error) error {
	return fmt.Errorf("the change may or may not have been made: %w", err)
}

// topicError returns the error in a response, or nil. right is the ACL operation that the request needs on the topic.
func topicError(code int16, message *string, right string) error {
	return explainDenial(right, client.ResponseError(code, message))
}

// explainDenial turns a topic authorization error into a message that names the missing ACL. Other errors are unchanged.
func explainDenial(right string, err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return endpoint.Forbidden("you need the permission %s on this topic. Ask an administrator for an ACL", right)
	}
	return err
}
