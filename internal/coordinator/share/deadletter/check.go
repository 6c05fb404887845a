package deadletter

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// enableSetting is the topic setting that allows dead letters.
const enableSetting = "errors.deadletterqueue.group.enable"

// headersBytes is the size of a batch with one dead letter that has only headers, if its group and source have names of up
// to 100 bytes each.
const headersBytes = 512

// Cause is the kind of a Problem.
type Cause int

// The causes.
const (
	// Unsuitable means that the topic's name is not allowed, or that its settings rule out such records.
	Unsuitable Cause = iota
	// TooSmall means that the topic's batches may have no room for the headers.
	TooSmall
	Missing
	NotEnabled
	Mirrored
)

// Problem is why a topic does not take a group's dead letters.
type Problem struct {
	Cause Cause
	// Reason also names the remedy.
	Reason string
}

func problemf(cause Cause, format string, args ...any) *Problem {
	return &Problem{Cause: cause, Reason: fmt.Sprintf(format, args...)}
}

// View is the cluster as one node sees it. Its methods are pure.
type View struct {
	Image  *meta.Image
	Node   model.NodeID
	Static map[string]string
	// Settings gives the defaults with which the controller creates topics.
	Settings meta.ClusterSettings

	planned         string
	plannedSettings map[string]string
}

// Planned returns the view after a topic has got other settings of its own. It is created if it is missing, and deleted if
// own is nil.
func (v View) Planned(topic string, own map[string]string) View {
	v.planned, v.plannedSettings = topic, own
	return v
}

// topic returns a topic, or nil, with the layers of its settings.
func (v View) topic(name string) (*meta.Topic, settings.Layers) {
	topic := v.Image.Topics.ByName(name)
	if name == v.planned && v.plannedSettings != nil {
		topic = cmp.Or(topic, &meta.Topic{Name: name})
	} else if name == v.planned || topic == nil {
		return nil, settings.Layers{}
	}
	layers := v.Image.TopicLayers(topic, v.Node, v.Static)
	if name == v.planned {
		layers.Topic = v.plannedSettings
	}
	return topic, layers
}

// Check returns why a group's dead letters are not written, or nil. A missing topic that the writer creates is no problem.
func (v View) Check(rules settings.DeadLetter) *Problem {
	_, problem := v.find(rules)
	if problem != nil && problem.Cause == Missing && rules.Creates() {
		return nil
	}
	return problem
}

// Refusal returns why a group must not be given these settings, or nil. A topic whose name has the brokers' prefix need not
// be ready yet: Kafka's scripts name it first, and create or enable it afterwards, and a standby is set up before its promotion.
func (v View) Refusal(rules settings.DeadLetter) *Problem {
	problem := v.Check(rules)
	switch {
	case problem == nil || problem.Cause == Unsuitable || problem.Cause == TooSmall:
		return problem
	case rules.HasPrefix():
		return nil
	}
	return problemf(problem.Cause, "%s; only a topic whose name begins with %q can be named before it is ready", problem.Reason, rules.Prefix)
}

// CheckCreation returns why the controller would refuse to create the missing topic of a group that passes Check, or nil.
func (v View) CheckCreation(rules settings.DeadLetter) *Problem {
	if rules.Topic == v.planned || v.Image.Topics.ByName(rules.Topic) != nil {
		return nil
	}
	topic := controller.CreateTopic{Name: rules.Topic, Partitions: -1, ReplicationFactor: -1, Configs: map[string]*string{}}
	for name, value := range createdSettings() {
		topic.Configs[name] = &value
	}
	_, result, _ := controller.CreateTopics{Topics: []controller.CreateTopic{topic}, ValidateOnly: true}.Decide(v.Image, controller.Env{
		Settings: v.Settings, NewID: func() model.UUID { return model.UUID{} },
	}) // it fails only during a restore
	if created, ok := result.(controller.CreateTopicsResult); ok && created.Topics[0].Err != nil {
		return problemf(Missing, "there is no topic %s, and the brokers cannot create it, so create it with %s=true: %s",
			rules.Topic, enableSetting, strings.TrimSuffix(created.Topics[0].Err.Message, "."))
	}
	return nil
}

// createdSettings returns the settings of a topic that the writer creates. The brokers' default may be to compact, and most
// letters have no key.
func createdSettings() map[string]string {
	return map[string]string{enableSetting: "true", "cleanup.policy": "delete"}
}

// find returns a group's dead-letter topic. With TooSmall it returns both, since a letter with short names may still fit.
func (v View) find(rules settings.DeadLetter) (destination, *Problem) {
	name := rules.Topic
	topic, layers := v.topic(name)
	switch {
	case !controller.ValidTopicName(name):
		return destination{}, problemf(Unsuitable, "%.300q is not a topic's name: write up to 249 letters, digits, '.', '_' and '-'", name)
	case strings.HasPrefix(name, "__"):
		return destination{}, problemf(Unsuitable, "the name %s must not begin with __, which marks internal topics", name)
	case rules.PrefixRequired && !rules.HasPrefix():
		return destination{}, problemf(Unsuitable, "the name %s does not begin with %q: choose one that does, "+
			"or have the brokers' errors.deadletterqueue.topic.name.prefix changed", name, rules.Prefix)
	case topic == nil:
		return destination{}, problemf(Missing, "there is no topic %s: create it with %s=true", name, enableSetting)
	}
	values, err := layers.TopicValues()
	to := destination{topic: topic, values: values}
	switch {
	case err != nil:
		return destination{}, problemf(Unsuitable, "topic %s: %v", name, err)
	case values.Compact && !rules.CopyRecord:
		return destination{}, problemf(Unsuitable, "topic %s is compacted, and dead letters without a copy of their record have no key: "+
			"set its cleanup.policy=delete, or the group's errors.deadletterqueue.copy.record.enable=true", name)
	case errors.Is(partition.CheckWritable(v.Image, name, topic.ID, topic.Mirror), partition.ErrMirrored):
		return destination{}, problemf(Mirrored, "topic %s is read-only, because it belongs to the mirror %s: promote it, or choose another",
			name, topic.Mirror.Name)
	case !values.DeadLetters:
		return destination{}, problemf(NotEnabled, "topic %s needs %s=true", name, enableSetting)
	case values.MaxMessageBytes < headersBytes:
		return to, problemf(TooSmall, "the headers of a dead letter need %d bytes: raise max.message.bytes of topic %s", headersBytes, name)
	}
	return to, nil
}
