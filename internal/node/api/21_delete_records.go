package api

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// DeleteRecords (key 21), v0–v2 (KIP-107).
//
// Behaviour: advances the log start offset to an offset, or to the high watermark for -1. It is refused with
// POLICY_VIOLATION if the topic's cleanup.policy does not contain delete, as in Kafka, and while the topic is mirrored.
// The response comes when the metadata quorum has committed the new start offset, which is then final. A new leader that
// does not know its high watermark yet answers OFFSET_NOT_AVAILABLE. A timeout below two seconds counts as two seconds.

// deleteRecordsMillisMin is the least time that a request gets. Kafka deletes the records of a
// single replica without waiting, so its clients expect success with a timeout of 0.
const deleteRecordsMillisMin = 2000

func (h *Handler) deleteRecords(ctx context.Context, c call, r *kmsg.DeleteRecordsRequest) (kmsg.Response, error) {
	ctx, cancel := withTimeout(ctx, max(r.TimeoutMillis, deleteRecordsMillisMin))
	defer cancel()
	resp := kmsg.NewPtrDeleteRecordsResponse()
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, len(r.Topics))
	var deletions []partition.Deletion
	var answers []*kmsg.DeleteRecordsResponseTopicPartition
	for i, t := range r.Topics {
		topic := kmsg.NewDeleteRecordsResponseTopic()
		topic.Topic = t.Topic
		topic.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for j, asked := range t.Partitions {
			p, err := c.deletable(topicPartition(t.Topic, asked.Partition))
			if err == nil {
				err = checkTrimmedTopic(&t, p.TopicID())
			}
			out := &topic.Partitions[j]
			*out = kmsg.NewDeleteRecordsResponseTopicPartition()
			out.Partition, out.LowWatermark, out.ErrorCode = asked.Partition, int64(model.NoOffset), wireCode(err)
			if err == nil {
				deletions = append(deletions, partition.Deletion{Partition: p, Before: model.Offset(asked.Offset), ByUser: true})
				answers = append(answers, out)
			}
		}
		resp.Topics[i] = topic
	}
	h.Retention.DeleteRecords(ctx, deletions)
	for i, d := range deletions {
		answers[i].ErrorCode = wireCode(d.Err)
		if d.Err == nil {
			answers[i].LowWatermark = int64(d.Partition.Offsets().Start)
		}
	}
	return resp, nil
}

// checkTrimmedTopic fails if the request names a topic's id, and that is another one.
func checkTrimmedTopic(t *kmsg.DeleteRecordsRequestTopic, id model.TopicID) (err error) {
	t.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == extension.TrimmedTopicTag && !bytes.Equal(value, id[:]) {
			err = wire.Errorf(kerr.UnknownTopicID, "another topic has taken the name %s", t.Topic)
		}
	})
	return err
}

// deletable returns a partition if its records may be deleted.
func (c call) deletable(name model.TopicPartition) (*partition.Partition, error) {
	topic, err := c.topic(name.Topic)
	if err != nil {
		return nil, err
	}
	if err := c.h.checkWritable(topic); err != nil {
		return nil, err
	}
	if err := partition.CheckWritable(c.image, topic.Name, topic.ID, topic.Mirror); err != nil {
		return nil, wire.Errorf(kerr.PolicyViolation, "%s", err)
	}
	if err := controller.CheckNoDrill(c.image, topic); err != nil {
		return nil, err
	}
	values, err := c.h.topicLayers(c.image, topic).TopicValues()
	if err != nil {
		return nil, err
	}
	if !values.Delete {
		return nil, wire.Errorf(kerr.PolicyViolation, "cleanup.policy of %s does not contain delete", name.Topic)
	}
	return c.partition(name)
}

// listErasures adds model.MirroredLog.Erased to a Metadata response, if the request has the tagged field for it.
func (c call) listErasures(ctx context.Context, r *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) error {
	if _, asked := wire.Tagged(&r.UnknownTags, extension.ErasuresTag); !asked {
		return nil
	}
	c = c.withCommittedImage(ctx)
	erased := map[string]map[model.Partition]model.Offset{}
	for t := range c.image.Topics.All() {
		if t.Mirror == nil || !c.mayList(acl.Topic, t.Name) {
			continue
		}
		offsets := map[model.Partition]model.Offset{}
		for p := range model.Partition(len(t.Partitions)) {
			if offset := t.MirroredOf(p).Erased; offset > 0 {
				offsets[p] = offset
				erased[t.Name] = offsets
			}
		}
	}
	text, err := json.Marshal(erased)
	resp.UnknownTags.Set(extension.ErasuresTag, text)
	return err
}
