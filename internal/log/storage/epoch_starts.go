package storage

import "github.com/chronik/chronik/internal/kafka/model"

// AppendEpochStarts appends an empty batch for each epoch that begins in [from, to), where compaction has left no batch.
// A log that is built from the object store then has its epochs begin where the original's did; compare MarkEpochs.
func AppendEpochStarts(batches []byte, epochs []model.EpochStart, from, to model.Offset) []byte {
	for i := 0; from < to && i < len(epochs); i++ {
		e := epochs[i]
		hasOffsets := i+1 == len(epochs) || epochs[i+1].Start > e.Start
		if from <= e.Start && e.Start < to && hasOffsets {
			batches = append(batches, EmptyBatch(e.Start, e.Start+1, e.Epoch)...)
		}
	}
	return batches
}
