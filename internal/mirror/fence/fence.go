// Package fence makes topics of a Kafka cluster refuse writes, while readers go on and open transactions can still end.
//
// A fence has up to two parts. An ACL denies WRITE to all users. It is used only where the topic has ACLs already, since
// with allow.everyone.if.no.acl.found a topic's first ACL would lock its readers out. A low max.message.bytes also stops
// super users, and works without an authorizer.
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

// Plan returns the fences for topics, and changes nothing. The caller stores them before Raise, since they have the values
// that Lift restores. A part that is there already belongs to somebody else, and is left out.
func Plan(ctx context.Context, cluster kmsg.Requestor, topics []string) ([]mirrorjob.Fence, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	acls, _ := ACLs(ctx, cluster) // without them the setting has to do
	own, failed := ownSettings(ctx, cluster, topics)
	var fences []mirrorjob.Fence
	for _, topic := range topics {
		f := mirrorjob.Fence{Topic: topic, ACL: !acls.Has(Binding(topic)) && governs(acls, topic)}
		if failed[topic] == nil && own[topic][Setting] != Value {
			f.Setting, f.Previous = true, own[topic][Setting]
		}
		if failed[topic] != nil && !f.ACL && !acls.Has(Binding(topic)) {
			return nil, cannot(topic, failed[topic])
		}
		fences = append(fences, f)
	}
	return fences, nil
}

// governs reports whether any ACL applies to a topic.
func governs(acls acl.Set, topic string) bool {
	filter := acl.Filter{Type: acl.Topic, Name: &topic, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission}
	for b := range acls.Candidates(filter) {
		if filter.Matches(b) {
			return true
		}
	}
	return false
}

func cannot(topic string, err error) error {
	return fmt.Errorf("cannot fence %s at the source: %w; the mirror's login needs ALTER on the cluster, or DESCRIBE_CONFIGS and "+
		"ALTER_CONFIGS on the topic", topic, err)
}

// Raise puts fences up, and fails unless each has at least one of its parts. It may be repeated. Also with an error, it
// returns the fences without the parts that the cluster has refused.
func Raise(ctx context.Context, cluster kmsg.Requestor, fences []mirrorjob.Fence) (raised []mirrorjob.Fence, failure error) {
	denied, values := parts(fences, func(mirrorjob.Fence) string { return Value })
	notDenied, notSet := deny(ctx, cluster, denied), set(ctx, cluster, values)
	for _, f := range fences {
		acl, setting := notDenied[f.Topic], notSet[f.Topic]
		if err := cmp.Or(setting, acl); err != nil && (!f.ACL || acl != nil) && (!f.Setting || setting != nil) {
			failure = cannot(f.Topic, err)
		}
		f.ACL, f.Setting = f.ACL && !refused(acl), f.Setting && !refused(setting)
		raised = append(raised, f)
	}
	return raised, failure
}

// refused reports whether a request has certainly had no effect.
func refused(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable && code != kerr.UnknownServerError
}

// Lift removes fences. It may be repeated.
func Lift(ctx context.Context, cluster kmsg.Requestor, fences []mirrorjob.Fence) error {
	denied, values := parts(fences, func(f mirrorjob.Fence) string { return f.Previous })
	notAllowed, notSet := allow(ctx, cluster, denied), set(ctx, cluster, values)
	for _, f := range fences {
		if err := cmp.Or(notAllowed[f.Topic], notSet[f.Topic]); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("lift the fence of %s at the source: %w", f.Topic, err)
		}
	}
	return nil
}

// parts returns the topics whose fences have an ACL, and a value for each whose fence has the setting.
func parts(fences []mirrorjob.Fence, value func(mirrorjob.Fence) string) (denied []string, values map[string]string) {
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

// each sends a request about topics, if there are any, and returns the errors by topic. read sets those of the response.
func each[R kmsg.Response](
	ctx context.Context, cluster kmsg.Requestor, r kmsg.Request, topics []string, read func(R, map[string]error),
) map[string]error {
	failed := make(map[string]error)
	if len(topics) == 0 {
		return failed
	}
	resp, err := cluster.Request(ctx, r)
	for _, topic := range topics {
		failed[topic] = cmp.Or(err, errors.New("the answer lacks the topic"))
	}
	if err == nil {
		read(resp.(R), failed)
	}
	maps.DeleteFunc(failed, func(_ string, err error) bool { return err == nil })
	return failed
}
