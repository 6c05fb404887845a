package mirrorjob

import "github.com/chronik/chronik/internal/kafka/model"

// Reverse is one step of a reversal, which the client leads, since it concerns two clusters. Exactly one field is set.
type Reverse struct {
	// Unfence lifts the fence that the promotion has put up at the source.
	Unfence bool `json:"unfence,omitempty"`
	// Close stops writes to promoted topics, and returns when their transactions have ended.
	Close []string `json:"close,omitempty"`
	// Reopen makes closed topics writable again.
	Reopen []string `json:"reopen,omitempty"`
	// Adopt makes topics of this cluster held topics of the mirror, and returns when their logs no longer grow.
	Adopt []Adoption `json:"adopt,omitempty"`
	// Follow cuts held topics, each partition at its offset, and has them follow the source.
	Follow map[string][]model.Offset `json:"follow,omitempty"`
}

// Adoption is a topic that both clusters have.
type Adoption struct {
	Topic string        `json:"topic"`
	ID    model.TopicID `json:"id"`
	// Partitions and Epoch, the greatest leader epoch, are the source's.
	Partitions int32             `json:"partitions"`
	Epoch      model.LeaderEpoch `json:"epoch"`
}
