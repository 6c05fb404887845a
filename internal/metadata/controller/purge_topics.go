package controller

import (
	"math"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/quota"
)

// softDeletedTopicsMax limits the memory that soft-deleted topics take in a cluster that creates and deletes topics
// constantly.
const softDeletedTopicsMax = 10_000

// PurgeTopics permanently deletes the soft-deleted topics whose grace period has ended by the controller's clock, and
// beyond softDeletedTopicsMax the oldest ones of the creator who has the most. Any node may send it, any number of times.
type PurgeTopics struct {
	// ForRoom is a soft-deleted topic to purge as well: a disk needs its space, or its grace period has passed although
	// its deletion is dated in the future.
	ForRoom model.TopicID
}

// TopicsPurged is the result of PurgeTopics.
type TopicsPurged struct{}

// Name implements Command.
func (PurgeTopics) Name() string { return "PurgeTopics" }

// Decide implements Command.
func (c PurgeTopics) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	var records []meta.Record
	var kept []*meta.SoftDeletedTopic
	for _, t := range image.SoftDeleted.Sorted() {
		if t.ID == c.ForRoom || PurgeTime(image, t) <= model.TimestampOf(env.Now) {
			records = append(records, &meta.PurgeTopicRecord{ID: t.ID})
		} else {
			kept = append(kept, t)
		}
	}
	byCreator := func(t *meta.SoftDeletedTopic) (string, int) { return t.Creator, 1 }
	for _, t := range quota.Evict(kept, len(kept)-softDeletedTopicsMax, byCreator) {
		records = append(records, &meta.PurgeTopicRecord{ID: t.ID})
	}
	return records, TopicsPurged{}, nil
}

// PurgeTime returns when a soft-deleted topic's grace period ends. Lowering delete.topic.grace.ms for the whole
// cluster also shortens it for topics that are already deleted.
func PurgeTime(image *meta.Image, t *meta.SoftDeletedTopic) model.Timestamp {
	if text, ok := image.Configs.Of(meta.Resource{Type: meta.BrokerResource})["delete.topic.grace.ms"]; ok {
		if grace, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil {
			return t.Deleted + min(t.Until-t.Deleted, model.Timestamp(grace))
		}
	}
	return t.Until
}

// NextPurge returns when PurgeTopics next has something to do, or false if there are no soft-deleted topics.
func NextPurge(image *meta.Image) (at model.Timestamp, ok bool) {
	if image.SoftDeleted.Len() > softDeletedTopicsMax {
		return 0, true
	}
	at = math.MaxInt64
	for t := range image.SoftDeleted.All() {
		at = min(at, PurgeTime(image, t))
	}
	return at, image.SoftDeleted.Len() > 0
}
