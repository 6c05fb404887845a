package transaction

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// incarnation is a topic from its creation or undelete to its next deletion. A transaction remembers the
// incarnations that it has written to, and cannot commit once one of them has ended.
type incarnation struct {
	name      string
	id        model.TopicID     // zero: the topic was not known
	undeleted model.LeaderEpoch // of partition 0 at the last undelete, or 0
}

func incarnationOf(t *meta.Topic) incarnation { return incarnation{t.Name, t.ID, t.UndeletedIn(0)} }

// currentIncarnation looks a topic up by name. If there is none, only the name is set.
func currentIncarnation(image *meta.Image, name string) incarnation {
	if t := image.Topics.ByName(name); t != nil {
		return incarnationOf(t)
	}
	return incarnation{name: name}
}

// isDeleted reports whether the topic is deleted. Another one may have its name.
func (i incarnation) isDeleted(image *meta.Image) bool {
	return !i.id.IsZero() && image.Topics.ByID(i.id) == nil
}

// HasTopicIDs reports whether the metadata version allows topic ids in records and markers.
func HasTopicIDs(image *meta.Image) bool { return image.Version >= meta.Version4 }

// withTopics returns topics, which are sorted by name, with the topics of partitions added. It does not change its
// argument.
func withTopics(image *meta.Image, topics []incarnation, partitions []model.TopicPartition) []incarnation {
	shared := true
	for _, p := range partitions {
		i, found := slices.BinarySearchFunc(topics, p.Topic, func(t incarnation, name string) int { return strings.Compare(t.name, name) })
		if found && !topics[i].id.IsZero() {
			continue
		}
		if shared {
			topics, shared = append(make([]incarnation, 0, len(topics)+1), topics...), false
		}
		if found {
			topics[i] = currentIncarnation(image, p.Topic)
		} else {
			topics = slices.Insert(topics, i, currentIncarnation(image, p.Topic))
		}
	}
	return topics
}

// presumedTopics guesses the topics of a record without topic ids: each is taken to be the last topic of that
// name.
func presumedTopics(image *meta.Image, partitions []model.TopicPartition) []incarnation {
	topics := withTopics(image, nil, partitions)
	for i := range topics {
		if !topics[i].id.IsZero() {
			continue
		}
		for _, deleted := range image.SoftDeleted.Sorted() {
			if deleted.Name == topics[i].name {
				topics[i] = incarnationOf(&deleted.Topic)
			}
		}
	}
	return topics
}

// deletedTopic names a topic that was deleted since the transaction added it, even if it has been undeleted; "" if
// there is none.
func (t *txn) deletedTopic(image *meta.Image) string {
	for _, topic := range t.topics {
		if !topic.id.IsZero() && topic != currentIncarnation(image, topic.name) {
			return topic.name
		}
	}
	return ""
}
