package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// UncleanEpochs has the leader epochs that a partition's last unclean and last doubtful election began, or 0.
type UncleanEpochs struct{ Unclean, Doubtful model.LeaderEpoch }

// UncleanIn returns when a partition has last had an election that may have lost committed records.
func (t *Topic) UncleanIn(p model.Partition) UncleanEpochs {
	if int(p) >= len(t.Unclean) {
		return UncleanEpochs{}
	}
	return t.Unclean[p]
}

// UncleanElectionRecord records the decision to give up the committed records that the leader of an epoch lacks. It follows the
// election's PartitionChangeRecord.
type UncleanElectionRecord struct {
	Topic model.TopicID
	Index model.Partition
	Epoch model.LeaderEpoch
	// Doubtful says that nothing was given up: the election was clean, unless a disk has lost records without its node noticing.
	Doubtful bool
}

// Type implements Record.
func (*UncleanElectionRecord) Type() RecordType { return UncleanElectionType }

func (*UncleanElectionRecord) since() Version { return Version5 }

func (r *UncleanElectionRecord) encode(b []byte, _ uint64) []byte {
	b = append(b, r.Topic[:]...)
	b = binary.AppendVarint(b, int64(r.Index))
	b = binary.AppendVarint(b, int64(r.Epoch))
	return appendBool(b, r.Doubtful)
}

func (r *UncleanElectionRecord) decode(d *decoder) {
	r.Topic, r.Index, r.Epoch = d.uuid(), model.Partition(d.int32()), model.LeaderEpoch(d.int32())
	r.Doubtful = d.bool()
}

func (r *UncleanElectionRecord) apply(e *editor) error {
	t, err := e.topicWith(r.Topic, r.Index)
	if err != nil {
		return err
	}
	epochs := t.UncleanIn(r.Index)
	last := &epochs.Unclean
	if r.Doubtful {
		last = &epochs.Doubtful
	}
	if current := t.Partitions[r.Index].LeaderEpoch; r.Epoch <= *last || r.Epoch > current {
		return fmt.Errorf("partition %d of topic %q is in epoch %d, and had an unclean election in %d: there was none in %d",
			r.Index, t.Name, current, *last, r.Epoch)
	}
	if missing := int(r.Index) + 1 - len(t.Unclean); missing > 0 {
		t.Unclean = append(t.Unclean, make([]UncleanEpochs, missing)...)
	}
	*last = r.Epoch
	t.Unclean[r.Index] = epochs
	return nil
}

func (t *Topic) yieldUnclean(yield func(Record) bool) bool {
	for n, last := range t.Unclean {
		for _, r := range []UncleanElectionRecord{{Epoch: last.Unclean}, {Epoch: last.Doubtful, Doubtful: true}} {
			r.Topic, r.Index = t.ID, model.Partition(n)
			if r.Epoch > 0 && !yield(&r) {
				return false
			}
		}
	}
	return true
}
