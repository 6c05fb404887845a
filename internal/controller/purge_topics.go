package controller

import (
	"math"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// keptTopicsMax bounds the memory of clusters whose topics come and go all the time.
const keptTopicsMax = 10_000

// PurgeTopics gives up the kept topics whose time has passed by the controller's clock, and the
// oldest of too many. Any node may send it, any number of times.
type PurgeTopics struct {
	// ForRoom is given up as well, if it is kept: a disk needs its space.
	ForRoom model.TopicID
}

// TopicsPurged is the result of PurgeTopics.
type TopicsPurged struct{}

// Name implements Command.
func (PurgeTopics) Name() string { return "PurgeTopics" }

// Decide implements Command.
func (c PurgeTopics) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	var records []meta.Record
	for i, t := range image.Kept.Sorted() {
		if t.ID == c.ForRoom || i < image.Kept.Len()-keptTopicsMax || KeptUntil(image, t) <= model.TimestampOf(env.Now) {
			records = append(records, &meta.PurgeTopicRecord{ID: t.ID})
		}
	}
	return records, TopicsPurged{}, nil
}

// KeptUntil is when a kept topic's time ends. An operator who shortens delete.topic.grace.ms for
// the whole cluster shortens it for topics that are deleted already.
func KeptUntil(image *meta.Image, t *meta.KeptTopic) model.Timestamp {
	if text, ok := image.Configs.Of(meta.Resource{Type: meta.BrokerResource})["delete.topic.grace.ms"]; ok {
		if grace, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil {
			return t.Deleted + min(t.Until-t.Deleted, model.Timestamp(grace))
		}
	}
	return t.Until
}

// NextPurge is when PurgeTopics has something to do; false where nothing is kept.
func NextPurge(image *meta.Image) (at model.Timestamp, ok bool) {
	if image.Kept.Len() > keptTopicsMax {
		return 0, true
	}
	at = math.MaxInt64
	for t := range image.Kept.All() {
		at = min(at, KeptUntil(image, t))
	}
	return at, image.Kept.Len() > 0
}
