package txnrecovery

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// unreadableMax limits how many keys with an unreadable record Check tracks, in case a later record replaces that one.
const unreadableMax = 10_000

// Check verifies that chronik's coordinators can load the replica in dir, if topic is __consumer_offsets or
// __transaction_state. It reads the whole replica, and fails if the last record of any key cannot be loaded. leftBehind
// tells the operator about unknown record types, which the coordinator will skip.
func Check(fsys vfs.FS, dir, topic string) (leftBehind []string, err error) {
	check := group.CheckRecord
	remedy := "delete that group or its offsets"
	switch topic {
	case group.OffsetsTopic:
	case transaction.StateTopic:
		check = checkState
		remedy = "end that transaction"
	default:
		return nil, nil
	}
	unknown := make(map[int16]bool)
	unreadable := make(map[string]error)
	err = eachRecord(fsys, dir, func(b record.Batch, r record.Record) error {
		if b.Attributes().Control() {
			return nil
		}
		delete(unreadable, string(r.Key))
		err := check(coordinator.Record{Key: r.Key, Value: r.Value})
		switch {
		case errors.Is(err, group.ErrUnknownKind), errors.Is(err, errNoID):
			kind, _ := codec.ReadKey(r.Key)
			unknown[kind] = true
		case len(unreadable) >= unreadableMax:
			return err
		case err != nil:
			unreadable[string(r.Key)] = fmt.Errorf("record at offset %d: %w", r.Offset, err)
		}
		return nil
	})
	if err == nil && len(unreadable) > 0 {
		first := unreadable[slices.Min(slices.Collect(maps.Keys(unreadable)))]
		err = fmt.Errorf("%s has records that cannot be loaded (%d), such as the %w; start Kafka, %s, and stop it again",
			dir, len(unreadable), first, remedy)
	}
	for _, kind := range slices.Sorted(maps.Keys(unknown)) {
		leftBehind = append(leftBehind, fmt.Sprintf("records of type %d in %s, which Apache Kafka 4.4 does not have",
			kind, topic))
	}
	return leftBehind, err
}

// checkState returns an error if a record of __transaction_state is malformed, or needs an unsupported feature.
func checkState(r coordinator.Record) error {
	id, v, err := readState(r.Key, r.Value)
	if v == nil {
		return err
	}
	if v.NextProducerEpoch >= 0 { // KIP-939
		return fmt.Errorf("transactional id %q is in a two-phase commit, which chronik does not have", id)
	}
	return nil
}
