package mirrorjob

import "github.com/chronik/chronik/internal/kafka/model"

// Reverse is one step of a reversal. The client coordinates the steps, since they involve two clusters. Exactly one
// field is set.
type Reverse struct {
	// Unfence lifts the write fences that the promotion has applied at the source.
	Unfence bool `json:"unfence,omitempty"`
	// Close stops writes to promoted topics, and returns when their transactions have ended.
	Close []string `json:"close,omitempty"`
	// Reopen makes closed topics writable again.
	Reopen []string `json:"reopen,omitempty"`
	// Adopt adds existing topics of this cluster to the mirror in the held phase, which stops writes. It returns when
	// their logs no longer grow.
	Adopt []Adoption `json:"adopt,omitempty"`
	// Follow truncates the held topics, and starts to mirror them. It has each partition's new end offset, by topic.
	Follow map[string][]model.Offset `json:"follow,omitempty"`
}

// Adoption identifies a topic that exists in both clusters, and that the mirror continues instead of copying it in
// full.
type Adoption struct {
	Topic string        `json:"topic"`
	ID    model.TopicID `json:"id"`
	// Partitions is the topic's partition count at the source, and Epoch its highest leader epoch there.
	Partitions int32             `json:"partitions"`
	Epoch      model.LeaderEpoch `json:"epoch"`
}
