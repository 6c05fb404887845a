package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// partitionsPerRequest is how many partitions one CreateTopics may have.
const partitionsPerRequest = 10_000

// violation returns the cluster's refusal of a topic with some settings, if a policy is the cause. Any other failure will
// show again when the topic is created.
func (r *restorer) violation(ctx context.Context, t *target, settings map[string]*string) error {
	responses, _ := r.cluster.ValidateCreateTopics(ctx, int32(len(t.Partitions)), t.Replicas, settings, t.Name)
	if a := responses[t.Name]; errors.Is(a.Err, kerr.PolicyViolation) {
		return client.Explain(a.Err, a.ErrMessage)
	}
	return nil
}

// chooseLoadingSettings sets t.loading to those of loadingSettings that the cluster knows, and that its policies allow.
func (r *restorer) chooseLoadingSettings(ctx context.Context, t *target) error {
	t.loading = maps.Clone(loadingSettings)
	maps.DeleteFunc(t.loading, func(name, _ string) bool { return t.effective[name].Key == "" })
	if settings, _ := t.creationSettings(); r.violation(ctx, t, settings) == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(t.loading)) {
		settings := t.finalSettings()
		settings[name] = new(t.loading[name])
		err := r.violation(ctx, t, settings)
		if err != nil && name == "message.timestamp.type" {
			return fmt.Errorf("topic %s needs %s=%s while it is restored, or its records get new timestamps: %w", t.Name, name, t.loading[name], err)
		}
		if err != nil { // the topic's own value applies a little earlier; if it rejects a record, the restore fails
			delete(t.loading, name)
		}
	}
	return nil
}

// checkTogether validates the topics in as few requests as possible, because a policy may bound the sum of their partitions.
func (r *restorer) checkTogether(ctx context.Context) error {
	for rest := r.targets; len(rest) > 1; {
		ask := kmsg.NewPtrCreateTopicsRequest()
		ask.ValidateOnly = true
		for n := 0; len(rest) > 0 && (n == 0 || n+len(rest[0].Partitions) <= partitionsPerRequest); rest = rest[1:] {
			t := rest[0]
			n += len(t.Partitions)
			topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: int32(len(t.Partitions)), ReplicationFactor: t.Replicas}
			for name, value := range t.finalSettings() {
				topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: value})
			}
			ask.Topics = append(ask.Topics, topic)
		}
		resp, err := ask.RequestWith(ctx, r.cluster)
		for i := 0; err == nil && i < len(resp.Topics); i++ {
			if t := resp.Topics[i]; t.ErrorCode == kerr.PolicyViolation.Code {
				err = client.ResponseError(t.ErrorCode, t.ErrorMessage)
			}
		}
		if err != nil {
			return fmt.Errorf("check the topics together: %w", err)
		}
	}
	return nil
}
