// Package fence makes topics of a Kafka cluster reject writes, while consumers continue and open transactions can still
// end. A promotion uses it to stop producers at a mirror's source.
//
// A fence has up to two parts:
//
//   - An ACL that denies WRITE to all users. It is used only if the topic has ACLs already: with
//     allow.everyone.if.no.acl.found, a topic's first ACL would lock its consumers out.
//   - A very low max.message.bytes. It also stops super users, and works without an authorizer.
//
// The Requestor must fail with kerr.UnsupportedVersion if the cluster lacks an API.
package fence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/security/acl"
)

// Plan returns the fences for topics, and changes nothing. The caller must store the fences before Apply, since they
// hold the original values that Lift restores. A part that already exists was set by someone else, and is omitted, so
// that Lift does not remove it.
func Plan(ctx context.Context, cluster kmsg.Requestor, topics []string) ([]mirrorjob.Fence, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	acls, _ := ACLs(ctx, cluster) // if the ACLs cannot be read, the fence uses only the setting
	overrides, failed := topicOverrides(ctx, cluster, topics)
	var fences []mirrorjob.Fence
	for _, topic := range topics {
		f := mirrorjob.Fence{Topic: topic, ACL: !acls.Has(Binding(topic)) && hasACLs(acls, topic)}
		if failed[topic] == nil && overrides[topic][Setting] != Value {
			f.Setting = true
			f.Previous = overrides[topic][Setting]
		}
		if failed[topic] != nil && !f.ACL && !acls.Has(Binding(topic)) {
			return nil, fenceError(topic, failed[topic])
		}
		fences = append(fences, f)
	}
	return fences, nil
}

// hasACLs reports whether any ACL applies to a topic.
func hasACLs(acls acl.Set, topic string) bool {
	filter := acl.Filter{
		Type: acl.Topic, Name: &topic, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission,
	}
	for b := range acls.Candidates(filter) {
		if filter.Matches(b) {
			return true
		}
	}
	return false
}

func fenceError(topic string, err error) error {
	return fmt.Errorf("cannot fence %s at the source: %w; the mirror's user needs ALTER on the cluster, or DESCRIBE_CONFIGS and "+
		"ALTER_CONFIGS on the topic", topic, err)
}

// Apply creates the fences' ACLs and settings. It fails if all parts of some fence have failed. It is idempotent. Even
// with an error it returns the fences, minus the parts that the cluster has definitely rejected.
func Apply(ctx context.Context, cluster kmsg.Requestor, fences []mirrorjob.Fence) (applied []mirrorjob.Fence, failure error) {
	denied, values := splitParts(fences, func(mirrorjob.Fence) string { return Value })
	aclErrs := createDenyACLs(ctx, cluster, denied)
	settingErrs := setSizeLimits(ctx, cluster, values)
	for _, f := range fences {
		aclErr := aclErrs[f.Topic]
		settingErr := settingErrs[f.Topic]
		aclApplied := f.ACL && aclErr == nil
		settingApplied := f.Setting && settingErr == nil
		if err := cmp.Or(settingErr, aclErr); err != nil && !aclApplied && !settingApplied {
			failure = fenceError(f.Topic, err)
		}
		f.ACL = f.ACL && !rejected(aclErr)
		f.Setting = f.Setting && !rejected(settingErr)
		applied = append(applied, f)
	}
	return applied, failure
}

// rejected reports whether err proves that the request had no effect. A timeout, for example, does not.
func rejected(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable && code != kerr.UnknownServerError
}

// Lift deletes the fences' ACLs and restores max.message.bytes. It is idempotent, and ignores deleted topics.
func Lift(ctx context.Context, cluster kmsg.Requestor, fences []mirrorjob.Fence) error {
	denied, values := splitParts(fences, func(f mirrorjob.Fence) string { return f.Previous })
	aclErrs := deleteDenyACLs(ctx, cluster, denied)
	settingErrs := setSizeLimits(ctx, cluster, values)
	for _, f := range fences {
		if err := cmp.Or(aclErrs[f.Topic], settingErrs[f.Topic]); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("lift the fence of %s at the source: %w", f.Topic, err)
		}
	}
	return nil
}

// splitParts returns the topics whose fences include the ACL, and value(f) by topic for the fences that include the
// setting.
func splitParts(fences []mirrorjob.Fence, value func(mirrorjob.Fence) string) (denied []string, values map[string]string) {
	values = make(map[string]string)
	for _, f := range fences {
		if f.ACL {
			denied = append(denied, f.Topic)
		}
		if f.Setting {
			values[f.Topic] = value(f)
		}
	}
	return denied, values
}

// requestForTopics sends a request about topics, unless there are none, and returns the errors by topic. read must
// store each topic's error from the response, or nil. A topic that read skips counts as failed.
func requestForTopics[R kmsg.Response](
	ctx context.Context, cluster kmsg.Requestor, r kmsg.Request, topics []string, read func(R, map[string]error),
) map[string]error {
	failed := make(map[string]error)
	if len(topics) == 0 {
		return failed
	}
	resp, err := cluster.Request(ctx, r)
	for _, topic := range topics {
		failed[topic] = cmp.Or(err, errors.New("the topic is missing from the response"))
	}
	if err == nil {
		read(resp.(R), failed)
	}
	maps.DeleteFunc(failed, func(_ string, err error) bool { return err == nil })
	return failed
}
