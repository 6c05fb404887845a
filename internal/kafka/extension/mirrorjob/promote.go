package mirrorjob

import "github.com/chronik/chronik/internal/kafka/model"

// Promote makes mirrored topics writable, or moves groups. Repeating it continues an interrupted promotion.
type Promote struct {
	// Topics has names. Without Topics and Groups, all topics are promoted.
	Topics []string `json:"topics,omitempty"`
	// Groups has the ids of groups that move, while no topic is promoted.
	Groups []string `json:"groups,omitempty"`
	// Fence makes the source refuse writes to the topics.
	Fence bool `json:"fence,omitempty"`
	// IdleMs is how long the source must have had no write and no commit; 0 is a second, or half of one with Fence.
	IdleMs int64 `json:"idle_ms,omitempty"`
	// TimeoutMs is when the promotion gives up, and the topics follow again; 0 is a minute.
	TimeoutMs int64 `json:"timeout_ms,omitempty"`
}

// PromoteResult says what has moved.
type PromoteResult struct {
	Topics []PromotedTopic `json:"topics"`
	// Groups has those whose last commits were copied. LeftOutGroups has the reasons for the others, by id.
	Groups        []string          `json:"groups"`
	LeftOutGroups map[string]string `json:"left_out_groups,omitempty"`
	Fences        []Fence           `json:"fences,omitempty"`
	// PauseMs is the time from the fence, or from the start of the source's silence, until all leaders took writes.
	PauseMs int64 `json:"pause_ms"`
	// Following counts the mirror's topics that are still copied.
	Following int `json:"following"`
}

// PromotedTopic is a topic that takes writes.
type PromotedTopic struct {
	Name string `json:"name"`
	// Ends has the offset of each partition at which the source's records end.
	Ends []model.Offset `json:"ends"`
}

// Fence is what a promotion has changed at the source, so that a topic refuses writes.
type Fence struct {
	Topic string `json:"topic"`
	// ACL is set if an ACL was added that denies WRITE to all users.
	ACL bool `json:"acl,omitempty"`
	// Setting is set if max.message.bytes was lowered. Previous is the topic's own value before that, or "".
	Setting  bool   `json:"setting,omitempty"`
	Previous string `json:"previous,omitempty"`
}
