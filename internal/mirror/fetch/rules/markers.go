package rules

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// RestoreMarkers returns the batches that continue a log at next, with abort markers at offsets that have no record.
// aborts has a marker for each open transaction of the log whose records are all below the log start.
//
// The source's cleaner may have removed such a transaction's marker, and it would hold back the last stable offset for
// ever. Aborting it hides no record, so it does no harm if the real marker is still to come. A transaction needs none if
// its producer has another batch here, since that producer's next marker ends it.
//
// Example: a transaction wrote at 10 and committed at 15, and the log starts and ends at 15. If the batches begin at 20,
// the result begins with a marker at 15.
func RestoreMarkers(batches []byte, next model.Offset, aborts []record.Marker) []byte {
	for b, rest, err := record.Split(batches); err == nil && len(aborts) > 0; b, rest, err = record.Split(rest) {
		if !isEmptiedMarker(b) {
			aborts = slices.DeleteFunc(aborts, func(m record.Marker) bool { return m.ProducerID == b.ProducerID() })
		}
	}
	if len(aborts) == 0 {
		return batches
	}
	restored := make([]byte, 0, len(batches))
	restore := func(i int, at model.Offset) {
		aborts[i].BaseOffset = at
		restored = append(restored, record.ControlBatch(aborts[i])...)
		aborts = slices.Delete(aborts, i, i+1)
	}
	for b, rest, err := record.Split(batches); err == nil; b, rest, err = record.Split(rest) {
		unusedTo := b.BaseOffset()
		if isPlaceholder(b) {
			unusedTo = b.NextOffset()
		}
		for ; next < unusedTo && len(aborts) > 0; next++ {
			restore(0, next)
		}
		switch i := slices.IndexFunc(aborts, func(m record.Marker) bool { return m.ProducerID == b.ProducerID() }); {
		case i >= 0:
			aborts[i].ProducerEpoch = b.ProducerEpoch()
			restore(i, b.BaseOffset())
		case !isPlaceholder(b):
			restored = append(restored, b...)
		case next < b.NextOffset():
			restored = append(restored, placeholderFrom(b, max(next, b.BaseOffset()))...)
		}
		next = b.NextOffset()
	}
	return restored
}

// isEmptiedMarker reports whether b is a marker without its record, which a cleaner keeps as the last batch of a producer.
func isEmptiedMarker(b record.Batch) bool { return b.Attributes().Control() && b.Count() == 0 }
