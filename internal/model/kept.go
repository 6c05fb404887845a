package model

import "time"

// Deleted topics are listed and brought back by two additions to Kafka's requests (ADR 28).
const (
	// KeptTopicsTag is a tagged field of Metadata. In a request it is empty. The response then has
	// it too, with a JSON array of KeptTopic. Kafka ignores it.
	KeptTopicsTag = 10_028
	// UndeleteSetting makes CreateTopics bring back the topic whose id is its value. It has to be
	// the only setting of the only topic. Kafka refuses it.
	UndeleteSetting = "undelete.topic.id"
)

// KeptTopic is a deleted topic that the cluster still has.
type KeptTopic struct {
	Name       string    `json:"name"`
	ID         string    `json:"id"`
	Partitions int       `json:"partitions"`
	Deleted    time.Time `json:"deleted"`
	Until      time.Time `json:"kept_until"`
	// Obstacle is why it cannot come back now, or "".
	Obstacle string `json:"obstacle"`
}
