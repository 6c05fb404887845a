package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// DeleteTopics deletes topics and their settings, each independently. They stay soft-deleted for Env.Grace.
type DeleteTopics struct{ Topics []DeleteTopic }

// DeleteTopic names a topic by its name or by its id.
type DeleteTopic struct {
	Name string
	ID   model.TopicID // used if Name is ""
}

// DeleteTopicsResult has an item for each topic of the command, in its order.
type DeleteTopicsResult struct{ Topics []DeletedTopic }

// DeletedTopic identifies a deleted topic. With Err, only what the command named is set.
type DeletedTopic struct {
	Name string
	ID   model.TopicID
	Err  *wire.Error
}

// Name implements Command.
func (DeleteTopics) Name() string { return "DeleteTopics" }

// Decide implements Command.
func (c DeleteTopics) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	result := DeleteTopicsResult{Topics: make([]DeletedTopic, len(c.Topics))}
	found := make([]*meta.Topic, len(c.Topics))
	times := make(map[model.TopicID]int)
	for i, t := range c.Topics {
		found[i], result.Topics[i] = findTopic(image, t)
		if found[i] != nil {
			times[found[i].ID]++
		}
	}
	var records []meta.Record
	for i, t := range found {
		switch {
		case t == nil:
		case times[t.ID] > 1:
			result.Topics[i].Err = wire.Errorf(kerr.InvalidRequest, "Topic '%s' is named more than once.", t.Name)
		case image.StateOf(t).InDrill():
			result.Topics[i].Err = CheckNoDrill(image, t)
		default:
			records = append(records, deletion(image, env, t.ID))
		}
	}
	return records, result, nil
}

// deletion returns the record that deletes a topic: a soft deletion if the grace period allows it.
func deletion(image *meta.Image, env Env, id model.TopicID) meta.Record {
	if env.Grace != nil {
		if now, grace := model.TimestampOf(env.Now), model.Timestamp(env.Grace(image).Milliseconds()); grace > 0 {
			return &meta.SoftDeleteTopicRecord{ID: id, Deleted: now, Until: now + grace}
		}
	}
	return &meta.RemoveTopicRecord{ID: id}
}

func findTopic(image *meta.Image, t DeleteTopic) (*meta.Topic, DeletedTopic) {
	out := DeletedTopic{Name: t.Name, ID: t.ID}
	switch {
	case t.Name != "" && !t.ID.IsZero():
		out.Err = wire.Errorf(kerr.InvalidRequest, "Topic '%s' is named by its id too; give one of the two.", t.Name)
		return nil, out
	case t.Name != "":
		if topic := image.Topics.ByName(t.Name); topic != nil {
			return topic, DeletedTopic{Name: topic.Name, ID: topic.ID}
		}
		out.Err = unknownTopic(t.Name)
		return nil, out
	}
	if topic := image.Topics.ByID(t.ID); topic != nil {
		return topic, DeletedTopic{Name: topic.Name, ID: topic.ID}
	}
	out.Err = wire.Errorf(kerr.UnknownTopicID, "There is no topic with id %s.", t.ID)
	return nil, out
}

func unknownTopic(name string) *wire.Error {
	return wire.Errorf(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", name)
}
