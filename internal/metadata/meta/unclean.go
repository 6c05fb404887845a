package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// RecordsUncleanElections reports whether the metadata says which partitions have had an unclean election (ADR 39).
func (v Version) RecordsUncleanElections() bool { return v >= Version5 }

// UncleanIn returns the leader epoch that a partition's last unclean election began, or 0.
func (t *Topic) UncleanIn(p model.Partition) model.LeaderEpoch {
	if int(p) >= len(t.Unclean) {
		return 0
	}
	return t.Unclean[p]
}

// UncleanElectionRecord records the decision to give up the committed records that the leader of an epoch lacks. It follows the
// election's PartitionChangeRecord.
type UncleanElectionRecord struct {
	Topic model.TopicID
	Index model.Partition
	Epoch model.LeaderEpoch
}

// Type implements Record.
func (*UncleanElectionRecord) Type() RecordType { return UncleanElectionType }

func (*UncleanElectionRecord) since() Version { return Version5 }

func (r *UncleanElectionRecord) encode(b []byte, _ uint64) []byte {
	b = append(b, r.Topic[:]...)
	b = binary.AppendVarint(b, int64(r.Index))
	return binary.AppendVarint(b, int64(r.Epoch))
}

func (r *UncleanElectionRecord) decode(d *decoder) {
	r.Topic, r.Index, r.Epoch = d.uuid(), model.Partition(d.int32()), model.LeaderEpoch(d.int32())
}

func (r *UncleanElectionRecord) apply(e *editor) error {
	t, err := e.topicWith(r.Topic, r.Index)
	if err != nil {
		return err
	}
	if last, current := t.UncleanIn(r.Index), t.Partitions[r.Index].LeaderEpoch; r.Epoch <= last || r.Epoch > current {
		return fmt.Errorf("partition %d of topic %q is in epoch %d, and had an unclean election in %d: there was none in %d",
			r.Index, t.Name, current, last, r.Epoch)
	}
	if missing := int(r.Index) + 1 - len(t.Unclean); missing > 0 {
		t.Unclean = append(t.Unclean, make([]model.LeaderEpoch, missing)...)
	}
	t.Unclean[r.Index] = r.Epoch
	return nil
}

func (t *Topic) yieldUnclean(yield func(Record) bool) bool {
	for n, epoch := range t.Unclean {
		if epoch > 0 && !yield(&UncleanElectionRecord{Topic: t.ID, Index: model.Partition(n), Epoch: epoch}) {
			return false
		}
	}
	return true
}
