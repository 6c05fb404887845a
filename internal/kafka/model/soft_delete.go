package model

import "time"

// SoftDeletedTopic describes a deleted topic that can still be undeleted.
type SoftDeletedTopic struct {
	Name       string    `json:"name"`
	ID         string    `json:"id"`
	Partitions int       `json:"partitions"`
	Deleted    time.Time `json:"deleted"`
	Until      time.Time `json:"kept_until"`
	// Obstacle is the reason why the topic cannot be undeleted now, or "".
	Obstacle string `json:"obstacle"`
}
