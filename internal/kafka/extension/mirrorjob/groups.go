package mirrorjob

import "github.com/chronik/chronik/internal/kafka/model"

// MovedGroup says in which topics a group's offsets have moved to this cluster, and are no longer copied.
type MovedGroup struct {
	Group string `json:"group"`
	// Topics is sorted. It is empty if the group has moved in AllTopics, apart from those in Except.
	Topics    []string `json:"topics,omitempty"`
	AllTopics bool     `json:"all_topics,omitempty"`
	Except    []string `json:"except,omitempty"`
}

// LocalCommits says where a group's clients have committed in one topic of a mirror. The group's other offsets are
// copies of the source's.
type LocalCommits struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	// Partitions is sorted. For a share group, it has the partitions from which members have fetched.
	Partitions []model.Partition `json:"partitions"`
	Share      bool              `json:"share,omitempty"`
	// Pending is set while an open transaction has offsets in the topic. Partitions does not include those.
	Pending bool `json:"pending,omitempty"`
}
