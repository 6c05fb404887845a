package rules

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Mark holds the offsets that a partition's leader has reported for a consistent cut. The cut is taken in five steps.
// Each step begins when all responses to the previous step have arrived:
//
//  1. Take a metadata image. Only that image's leaders may respond, and only in that image's leader epochs.
//  2. Hold: the leaders of the coordinators' topics report their log ends, as Offset, and hold back appends.
//  3. Read: the leaders of the other partitions report their high watermarks, as Offset.
//  4. Release: the leaders of step 2 report their log ends again, as Released, once those are committed.
//  5. Take an image that the quorum confirms, and call CheckCut.
type Mark struct {
	Topic     model.TopicID
	Partition model.Partition
	// Offset and Released are model.NoOffset if the leader has not answered.
	Offset, Released model.Offset
}

// ErrVoid reports that a cut is invalid because the cluster changed while it was taken. A retry will probably succeed.
var ErrVoid = errors.New("the cut is void")

// CheckCut returns nil if the marks form a consistent cut: a state that a crash could have left. before and after are
// the images of steps 1 and 5 (see Mark).
//
// A hold can time out, so CheckCut verifies that no coordinator has written between steps 2 and 4. For example, if a
// partition of __transaction_state ends at 40 in step 2 and at 41 in step 4, step 3 may have seen the marker of a
// transaction whose decision, at offset 40, is not in the cut.
func CheckCut(before, after *meta.Image, marks []Mark) error {
	if !sameTopics(before, after) {
		return fmt.Errorf("%w: a topic was created, grown or deleted", ErrVoid)
	}
	for _, m := range marks {
		was := before.Topics.ByID(m.Topic)
		is := after.Topics.ByID(m.Topic)
		var problem string
		switch {
		case was.Partitions[m.Partition].LeaderEpoch != is.Partitions[m.Partition].LeaderEpoch:
			problem = "has another leader"
		case m.Offset < TailStart(was, m.Partition):
			problem = "has not reported its end"
		case was.Internal && m.Released != m.Offset:
			problem = "was not held back for long enough"
		default:
			continue
		}
		return fmt.Errorf("%w: %s %s", ErrVoid, model.TopicPartition{Topic: was.Name, Partition: m.Partition}, problem)
	}
	return nil
}

// sameTopics reports whether two images have the same topics and partition counts. Otherwise a transaction or group in
// the cut could refer to a partition that the restore point lacks.
func sameTopics(before, after *meta.Image) bool {
	for was := range before.Topics.All() {
		if is := after.Topics.ByID(was.ID); is == nil || len(is.Partitions) != len(was.Partitions) {
			return false
		}
	}
	return before.Topics.Len() == after.Topics.Len()
}

// TailStart returns the first offset of a partition that is neither deleted nor in its remote log.
func TailStart(t *meta.Topic, p model.Partition) model.Offset {
	return max(t.StartOf(p), t.RemoteOf(p).End)
}
