package api

import (
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Logs have many more batches without records than Kafka's: for a producer's last batches, an emptied segment or leader epoch, and
// offsets that a restore, a repair or a possible loss has left out. Clients mishandle them. kafka-go panics at two in a row and goes
// back to offset 1 after a response with nothing else, and KafkaJS does not get past such a response.
//
// So a consumer gets none, except the last one before the end of what it may read, without which it would never reach that end.
// For example, a log has records at offsets 0 and 7, and empty batches at 1, 2 to 6, 8 and 9. A fetch at 0 returns 0, 7 and 9. A
// fetch at 1 returns 7 and 9, however few bytes it asks for.

// takesLastEmptyBatch reports whether the client gets an empty batch at the end of a log. kafka-go's reader must not, and stays
// behind that batch until the next record. So does any client that fetches as it does.
func (f *fetch) takesLastEmptyBatch() bool {
	return !f.habits.rewindsAtEmptyBatch || f.request.SessionEpoch != finalSessionEpoch
}

// emptyRun says that a log has no records from a fetch's offset up to end. A fetch that waits goes on from there, since the object
// store's cache may not hold all objects of the run at once.
type emptyRun struct {
	end   model.Offset
	epoch model.LeaderEpoch // another leader may have records there
}

// removeEmptyBatches removes the batches without records from a read, in place. If that leaves nothing although the log goes on, it
// returns the offset at which to read again, and otherwise model.NoOffset.
func (f *fetch) removeEmptyBatches(read *partition.ReadResult) (again model.Offset) {
	if f.habits.readsRawLog {
		return model.NoOffset
	}
	kept, next := 0, model.NoOffset
	for rest := read.Batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil { // the client reports it
			b, after = rest, nil
		} else if b.Count() == 0 {
			next = b.NextOffset()
			if next < read.Bound(f.isolation()) || !f.takesLastEmptyBatch() {
				rest = after
				continue
			}
		}
		if kept+len(rest) < len(read.Batches) {
			copy(read.Batches[kept:], b)
		}
		kept, rest = kept+len(b), after
	}
	read.Batches = read.Batches[:kept]
	if kept > 0 || next >= read.Bound(f.isolation()) {
		return model.NoOffset
	}
	return next
}

// hasRecords reports whether the batches that removeEmptyBatches has left have a record.
func hasRecords(batches []byte) bool { return len(batches) > record.HeaderSize }
