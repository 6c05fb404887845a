package transaction

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// topicLifetime is a topic from its creation or undelete to its next deletion. A transaction remembers the
// lifetimes that it has written to, and cannot commit once one of them has ended.
type topicLifetime struct {
	name      string
	id        model.TopicID     // zero: the topic was not known
	undeleted model.LeaderEpoch // of partition 0 at the last undelete, or 0
}

func lifetimeOf(t *meta.Topic) topicLifetime { return topicLifetime{t.Name, t.ID, t.UndeletedIn(0)} }

// currentLifetime looks a topic up by name. If there is none, only the name is set.
func currentLifetime(image *meta.Image, name string) topicLifetime {
	if t := image.Topics.ByName(name); t != nil {
		return lifetimeOf(t)
	}
	return topicLifetime{name: name}
}

// isDeleted reports whether the topic is deleted. Another one may have its name.
func (i topicLifetime) isDeleted(image *meta.Image) bool {
	return !i.id.IsZero() && image.Topics.ByID(i.id) == nil
}

// withTopics returns topics, which are sorted by name, with the topics of partitions added. It does not change its
// argument.
func withTopics(image *meta.Image, topics []topicLifetime, partitions []model.TopicPartition) []topicLifetime {
	shared := true
	for _, p := range partitions {
		i, found := slices.BinarySearchFunc(topics, p.Topic, func(t topicLifetime, name string) int { return strings.Compare(t.name, name) })
		if found && !topics[i].id.IsZero() {
			continue
		}
		if shared {
			topics, shared = append(make([]topicLifetime, 0, len(topics)+1), topics...), false
		}
		if found {
			topics[i] = currentLifetime(image, p.Topic)
		} else {
			topics = slices.Insert(topics, i, currentLifetime(image, p.Topic))
		}
	}
	return topics
}

// presumedTopics guesses the topics of a record without topic ids: each is taken to be the last topic of that
// name.
func presumedTopics(image *meta.Image, partitions []model.TopicPartition) []topicLifetime {
	topics := withTopics(image, nil, partitions)
	for i := range topics {
		if !topics[i].id.IsZero() {
			continue
		}
		for _, deleted := range image.SoftDeleted.Sorted() {
			if deleted.Name == topics[i].name {
				topics[i] = lifetimeOf(&deleted.Topic)
			}
		}
	}
	return topics
}

// deletedTopic names a topic that was deleted since the transaction added it, even if it has been undeleted; "" if
// there is none.
func (t *txn) deletedTopic(image *meta.Image) string {
	for _, topic := range t.topics {
		if !topic.id.IsZero() && topic != currentLifetime(image, topic.name) {
			return topic.name
		}
	}
	return ""
}
