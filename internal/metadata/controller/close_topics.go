package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CloseTopics closes writable topics, all or none, or makes closed ones promoted again. A topic that no mirror has joins
// this one.
type CloseTopics struct {
	Mirror string
	Topics []string
	Reopen bool
}

// Name implements Command.
func (CloseTopics) Name() string { return "CloseTopics" }

// Decide implements Command.
func (c CloseTopics) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if _, err := findMirror(image, c.Mirror); err != nil {
		return nil, nil, err
	}
	phase := model.MirrorClosed
	if c.Reopen {
		phase = model.MirrorPromoted
	}
	var records []meta.Record
	for _, name := range c.Topics {
		t := image.Topics.ByName(name)
		if t == nil || isInternal(name, image.Version) {
			return nil, nil, wire.Errorf(kerr.UnknownTopicOrPartition, "there is no topic %.249q, or it is internal", name)
		}
		record := &meta.TopicMirrorRecord{Topic: t.ID, Phase: model.MirrorPromoted}
		if t.Mirror != nil {
			record = t.Mirror.Record(t.ID)
		}
		switch {
		case record.Mirror != "" && record.Mirror != c.Mirror, record.Phase != model.MirrorPromoted && record.Phase != model.MirrorClosed:
			return nil, nil, wire.Errorf(kerr.InvalidRequest, "topic %q is %s in mirror %q", name, record.Phase, record.Mirror)
		case record.Phase != phase:
			record.Mirror, record.Phase, record.Since = c.Mirror, phase, model.TimestampOf(env.Now)
			records = append(records, record)
		}
	}
	return records, MirrorChanged{}, nil
}
