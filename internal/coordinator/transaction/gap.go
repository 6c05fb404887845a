package transaction

import (
	"encoding/binary"
	"math"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// gapKeyVersion begins the key of GapRecord.
const gapKeyVersion = 1002

// GapRecord returns the record that `log repair` puts in the place of lost records of the state topic.
//
// A transactional id whose last record precedes the gap may have reached any later epoch. If the log has epoch 3 and a partition has seen
// epoch 900, that partition would refuse the next 896 producers. So the id's epochs count as used up, and it gets a new producer id.
func GapRecord() coordinator.Record {
	key := keyOf("")
	binary.BigEndian.PutUint16(key, gapKeyVersion)
	return coordinator.Record{Key: key, Value: []byte{0, 0}} // a version, so that it is no tombstone
}

// replayGap applies a GapRecord. An unfinished transaction keeps its epoch until its markers are written: with a greater one they could
// end a later transaction.
func (s *Transactions) replayGap() {
	for _, t := range s.ids {
		if t.state == Ongoing || t.state.ending() {
			t.beforeGap = true
		} else {
			t.exhaustEpochs()
		}
	}
}

// exhaustEpochs fences the id's producer, and makes the next Init take a new producer id.
func (t *txn) exhaustEpochs() {
	t.producer.Epoch, t.lastEpoch, t.beforeGap = math.MaxInt16, model.NoProducerEpoch, false
}
