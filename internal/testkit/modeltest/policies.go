package modeltest

import (
	"errors"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// topicPrefix begins the names of all topics of the model.
const topicPrefix = "t"

// put sets one setting of a resource in a stable cluster, or deletes it if value is "".
func (w *world) put(kind kmsg.ConfigResourceType, resource, name, value string) {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}
	if value == "" {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	w.must("set "+name+" of "+resource, func() error { return w.alter(w.anyNode(), kind, resource, change) })
}

// policyOperation is added to finished scenarios, like those of addedOperations.
func policyOperation() *operation {
	return row("policy", 0, 0, (*world).policy, oneOf("topic", 0, 0, 1))
}

// policy leaves a principal group and a policy that no scenario violates, so that all later operations meet them. For a
// moment it also sets a policy that leaves one topic no room, and checks that each way past it is refused.
func (w *world) policy(a arguments) bool {
	w.stabilize()
	w.put(extension.PrincipalGroupResource, "team", "User:"+strconv.Itoa(a["topic"]), extension.MemberValue)
	w.put(extension.TopicPolicyResource, topicPrefix, "partitions.total.max", "1000")
	if w.following() {
		w.onStandby(func() { // the standby may be unreachable, and need not have the policy
			_ = w.alter(w.anyNode(), extension.TopicPolicyResource, topicPrefix,
				kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "partitions.total.max", Value: new("1000")})
		})
	}
	number := a["topic"] % topicsMax
	name := topicName(number)
	w.put(extension.TopicPolicyResource, name, "partitions.total.max", "0")
	w.put(extension.TopicPolicyResource, name, "index.interval.bytes.max", "4096")
	w.put(extension.TopicPolicyResource, name, "replication.factor.min", "64")
	for what, request := range w.violations(number) {
		w.must("have a policy refuse to "+what, func() error {
			err := request()
			if err == nil {
				w.fail(kindTopic, "a policy has not kept a client from trying to %s %s", what, name)
			}
			if errors.Is(err, kerr.PolicyViolation) {
				return nil
			}
			return err
		})
	}
	w.liftPolicies()
	return true
}

// violations returns the requests that the tight policy of a topic has to refuse.
func (w *world) violations(number int) map[string]func() error {
	name, image := topicName(number), w.image()
	create := func(t kmsg.CreateTopicsRequestTopic) func() error {
		return func() error {
			_, err := w.createTopic(t)
			return err
		}
	}
	all := map[string]func() error{"create": create(kmsg.CreateTopicsRequestTopic{Topic: name + "-more", NumPartitions: 1, ReplicationFactor: 1})}
	t := image.Topics.ByName(name)
	if t == nil {
		if deleted := w.deleted[number]; deleted != nil && w.mayUndelete(image, deleted) {
			all["undelete"] = create(kmsg.CreateTopicsRequestTopic{Topic: name, Configs: []kmsg.CreateTopicsRequestTopicConfig{
				{Name: extension.UndeleteSetting, Value: new(model.UUID(deleted.id).String())},
			}})
		}
		return all
	}
	all["alter"] = func() error {
		return w.alter(w.anyNode(), kmsg.ConfigResourceTypeTopic, name,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "index.interval.bytes", Value: new("1000000")})
	}
	if p := t.Partitions[0]; len(p.Replicas) > 1 && !p.Reassigning() {
		all["shrink"] = func() error {
			fewer := placement{topic: name,
				Replicas: []int32{int32(p.Replicas[0])}}
			return w.assign(fewer)
		}
	}
	return all
}

// mayUndelete reports whether nothing but a policy can keep a topic from being undeleted in the next moments.
func (w *world) mayUndelete(image *meta.Image, t *topic) bool {
	kept := image.SoftDeleted.ByID(t.id)
	return kept != nil && w.cluster["grace-ms"] > 60_000 && !w.harmsDisks && controller.CheckUndelete(image, kept) == nil
}

// liftPolicies deletes the tight policies.
func (w *world) liftPolicies() {
	for number := range topicsMax {
		for rule := range w.image().Configs.TopicPolicies().ByPrefix(topicName(number)).Rules() {
			w.put(extension.TopicPolicyResource, topicName(number), rule, "")
		}
	}
}

// checkPolicies compares the partitions that the lasting policy counts with the model's.
func (w *world) checkPolicies() {
	if p := w.image().Configs.TopicPolicies().ByPrefix(topicPrefix); p.Prefix != "" && p.Partitions != len(w.partitions()) {
		w.fail(kindTopic, "the policy counts %d partitions, and there are %d", p.Partitions, len(w.partitions()))
	}
}

// checkRestoredPolicies compares the principal groups and policies with those of a restore point.
func (w *world) checkRestoredPolicies(point *meta.Image) {
	image := w.image()
	for resource, want := range point.Configs.All() {
		if got := image.Configs.Of(resource); resource.Type.IsWhole() && !maps.Equal(got, want) {
			w.report(kindRestore, "%v is restored as %v, and was %v", resource, got, want)
		}
	}
	w.liftPolicies()
}
