package rules

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Mark is what the leader of a partition in the cut has reported. A cut is taken in five steps, each of which begins when
// all answers to the one before are in:
//
//  1. Take an image. Only the leaders that it names answer, and only in the epochs that it names.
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

// ErrVoid says that the cluster has changed while a cut was taken. The next cut will probably count.
var ErrVoid = errors.New("the cut is void")

// CheckCut returns nil if the marks are a state that a crash could have left. before and after are the images of the first
// and the last step.
//
// The holds only make that likely: what counts is that no coordinator has written between steps 2 and 4.
func CheckCut(before, after *meta.Image, marks []Mark) error {
	if !sameTopics(before, after) {
		return fmt.Errorf("%w: a topic was created, grown or deleted", ErrVoid)
	}
	for _, m := range marks {
		was, is := before.Topics.ByID(m.Topic), after.Topics.ByID(m.Topic)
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

// sameTopics reports whether two images have the same partitions. A transaction or a group in the cut must not name one
// that the restore point lacks.
func sameTopics(before, after *meta.Image) bool {
	for was := range before.Topics.All() {
		if is := after.Topics.ByID(was.ID); is == nil || len(is.Partitions) != len(was.Partitions) {
			return false
		}
	}
	return before.Topics.Len() == after.Topics.Len()
}

// TailStart returns the offset from which a partition's records are not in its remote log.
func TailStart(t *meta.Topic, p model.Partition) model.Offset {
	return max(t.StartOf(p), t.RemoteOf(p).End)
}
