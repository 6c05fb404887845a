package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// sentinelCodes is the one place where the errors of the layers below become
// Kafka's codes. Order matters where one error wraps another.
func sentinelCodes() []sentinelCode {
	return []sentinelCode{
		{partition.ErrNotLeader, kerr.NotLeaderForPartition},
		// A client that aborts a transaction in a coordinator's partition then looks up the leader, and retries.
		{coordinator.ErrNotLeader, kerr.NotLeaderForPartition},
		{coordinator.ErrLoading, kerr.NotLeaderForPartition},
		{partition.ErrFencedLeaderEpoch, kerr.FencedLeaderEpoch},
		{partition.ErrUnknownLeaderEpoch, kerr.UnknownLeaderEpoch},
		{partition.ErrNotEnoughReplicas, kerr.NotEnoughReplicas},
		{partition.ErrMirrored, kerr.PolicyViolation},
		{partition.ErrHeld, kerr.NotEnoughReplicas}, // which all clients retry
		{partition.ErrOffsetNotAvailable, kerr.OffsetNotAvailable},
		{partition.ErrOffline, kerr.KafkaStorageError},
		{partition.ErrRemoteFailed, kerr.KafkaStorageError}, // also for a bad batch or a deadline that it wraps
		{partition.ErrNoSuchDirectory, kerr.LogDirNotFound},
		{partition.ErrNoLocalReplica, kerr.ReplicaNotAvailable},
		{partition.ErrClosed, kerr.NotLeaderForPartition},
		{storage.ErrFenced, kerr.KafkaStorageError},
		// Java's, librdkafka's and franz-go's producers send the records again, as long as
		// delivery.timeout.ms or message.timeout.ms lets them.
		{storage.ErrNoSpace, kerr.KafkaStorageError},
		{storage.ErrClosed, kerr.NotLeaderForPartition},
		{storage.ErrOffsetOutOfRange, kerr.OffsetOutOfRange},
		// Clients retry this one. librdkafka gives up on a sequence that is out of order.
		{producers.ErrEarlierBatchMissing, kerr.NotEnoughReplicas},
		// Room is hours away, so a retry would only hide the cause behind a timeout.
		{producers.ErrProducersFull, kerr.PolicyViolation},
		{producers.ErrOutOfOrderSequence, kerr.OutOfOrderSequenceNumber},
		{producers.ErrProducerFenced, kerr.InvalidProducerEpoch},
		{producers.ErrCoordinatorFenced, kerr.TransactionCoordinatorFenced},
		{producers.ErrInvalidTransactionState, kerr.InvalidTxnState},
		{storage.ErrMessageTooLarge, kerr.MessageTooLarge},
		{storage.ErrRecordListTooLarge, kerr.RecordListTooLarge},
		{storage.ErrInvalidBatch, kerr.InvalidRecord},
		{record.ErrTruncated, kerr.CorruptMessage},
		{record.ErrCorrupt, kerr.CorruptMessage},
		{record.ErrUnsupportedMagic, kerr.UnsupportedForMessageFormat},
		{record.ErrUnsupportedCodec, kerr.UnsupportedCompressionType},
		{record.ErrTooLarge, kerr.MessageTooLarge},
		{context.DeadlineExceeded, kerr.RequestTimedOut},
		{context.Canceled, kerr.RequestTimedOut},
	}
}

type sentinelCode struct {
	err  error
	code *kerr.Error
}

// codeOf maps an error of a lower layer to a Kafka error. An unknown error becomes KAFKA_STORAGE_ERROR, which is
// retriable. UNKNOWN_SERVER_ERROR is not, and would make Java producers fail a batch that may be in the log.
func codeOf(err error) *kerr.Error {
	if err == nil {
		return nil
	}
	var (
		code       *kerr.Error // coordinators return these
		own        *wire.Error
		outOfRange *partition.OffsetOutOfRangeError
		corrupt    *storage.CorruptError
		batchTime  *record.InvalidTimestampError
		invalid    *record.InvalidRecordError
	)
	switch {
	case errors.As(err, &own):
		if known, ok := errors.AsType[*kerr.Error](kerr.ErrorForCode(int16(own.Code))); ok {
			return known
		}
	case errors.As(err, &code):
		return code
	case errors.As(err, &outOfRange):
		return kerr.OffsetOutOfRange
	case errors.As(err, &corrupt):
		return kerr.KafkaStorageError
	case errors.As(err, &batchTime):
		return kerr.InvalidTimestamp
	case errors.As(err, &invalid):
		return kerr.InvalidRecord
	}
	for _, s := range sentinelCodes() {
		if errors.Is(err, s.err) {
			return s.code
		}
	}
	return kerr.KafkaStorageError
}

// readCode is codeOf for Fetch and OffsetForLeaderEpoch. Kafka sends OFFSET_NOT_AVAILABLE from neither, and KafkaJS crashes on it.
// NOT_LEADER_OR_FOLLOWER also has the client ask again without moving its position.
func readCode(err error) *kerr.Error {
	if code := codeOf(err); code != kerr.OffsetNotAvailable {
		return code
	}
	return kerr.NotLeaderForPartition
}

// wireCode is codeOf as a number for a response; 0 for nil.
func wireCode(err error) int16 {
	if e := codeOf(err); e != nil {
		return e.Code
	}
	return 0
}

// errorMessage returns the error message for a response; nil for nil.
func errorMessage(err error) *string {
	if err == nil {
		return nil
	}
	text := err.Error()
	if own, ok := errors.AsType[*wire.Error](err); ok && own.Message != "" {
		text = own.Message
	}
	return new(shortString(text))
}
