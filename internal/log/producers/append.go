package producers

import (
	"errors"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Origin says who has written the batches of an append, which decides how they are validated.
type Origin int8

const (
	// FromClient: everything is checked, control batches are refused.
	FromClient Origin = iota
	// FromCoordinator: written by this broker: group and transaction state,
	// and end-transaction markers. Sequences are not checked.
	FromCoordinator
)

// Numbering says what is known of the way in which a client's library gives out sequence numbers. It decides what proves a retry
// (storage's retries.go).
type Numbering int8

const (
	// NumbersRarelyReused holds for most libraries: they use a number again only after a call such as a purge.
	NumbersRarelyReused Numbering = iota
	// NumbersNeverReused says that a number stands for one record, as the protocol demands.
	NumbersNeverReused
	// NumbersOftenReused says that any failed request can give used numbers to other records.
	NumbersOftenReused
)

// Append has the arguments for appending as a leader.
type Append struct {
	LeaderEpoch model.LeaderEpoch // stamped into every batch
	Origin      Origin
	Numbering   Numbering
	Now         model.Timestamp // the broker's clock; 0: time.Now
	// User is who a new producer counts for in the Budget. Without one it is never refused.
	User *model.Principal
	// Verified lets a client's batch begin a transaction; see UnverifiedError.
	Verified Verified
	// SkipVerification lets a batch begin a transaction without verification
	// (transaction.partition.verification.enable=false).
	SkipVerification bool
	// RecentLeaderChange is set if the producer may have sent earlier batches to the previous leader, and EarlierRefused if
	// this leader has refused one. See ErrEarlierBatchMissing.
	RecentLeaderChange, EarlierRefused bool
	Marker                             MarkerInfo // of an end-transaction marker
	// Shared is set in a log that was mirrored.
	Shared SharedIDs
	// AmbiguousBelow is the exclusive upper bound of the producer ids that two clients may have. Their batches count as
	// retries only with more proof.
	AmbiguousBelow model.ProducerID
}

// The reasons for which Table.Check refuses a batch, besides an UnverifiedError and ErrProducersFull.
var (
	// ErrOutOfOrderSequence: an idempotent producer left sequences out
	// (OUT_OF_ORDER_SEQUENCE_NUMBER).
	ErrOutOfOrderSequence = errors.New("producer sequence out of order")
	// ErrEarlierBatchMissing reports that earlier batches of an unknown producer may still arrive. The batch is accepted when
	// the producer retries it.
	ErrEarlierBatchMissing = errors.New("earlier batches may be missing; send them and this one again")
	// ErrProducerFenced: a newer instance of the producer has written
	// (INVALID_PRODUCER_EPOCH).
	ErrProducerFenced = errors.New("producer epoch is older than the latest seen")
	// ErrCoordinatorFenced: an end-transaction marker of a former transaction
	// coordinator (TRANSACTION_COORDINATOR_FENCED).
	ErrCoordinatorFenced = errors.New("transaction marker of an older coordinator epoch")
	// ErrInvalidTransactionState: a non-transactional batch within a
	// producer's open transaction (INVALID_TXN_STATE).
	ErrInvalidTransactionState = errors.New("producer has an open transaction and sent a batch outside it")
)
