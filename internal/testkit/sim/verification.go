package sim

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

const (
	// verificationTimeout is how long a partition's leader waits for the transaction coordinator.
	verificationTimeout = 800 * time.Millisecond
	// verificationAttemptsMax limits the retries of a batch whose transaction ends between verification and append.
	verificationAttemptsMax = 3
)

// produceTransactional handles a transactional batch as package api does: a transaction's first batch waits until the
// coordinator has verified or added the partition. It calls taken when the connection's next request may be served.
func (p *process) produceTransactional(add transaction.Add, i int, b record.Batch, taken func(), answer func(produceAnswer)) {
	tries := 0
	var try func(v producers.Verified)
	try = func(v producers.Verified) {
		tries++
		unverified := producers.Token{}
		refused := false
		p.produce(i, b, v, func(a produceAnswer) {
			if a.err == errUnverified && tries <= verificationAttemptsMax {
				unverified, refused = a.token, true
				return
			}
			answer(a)
		})
		if p.dead {
			return
		}
		if !refused {
			taken()
			return
		}
		p.verifyTransaction(add, func(txn producers.TxnID, err error) {
			if err != nil {
				answer(produceAnswer{err: verificationError(err)})
				taken()
				return
			}
			try(producers.Verified{Token: unverified, Txn: txn})
		})
	}
	try(producers.Verified{})
}

// verifyTransaction asks the transaction coordinator, on whichever node, to verify or add partitions.
func (p *process) verifyTransaction(add transaction.Add, done func(producers.TxnID, error)) {
	leader := p.image.Topics.ByName(p.c.topics[p.c.txnLog]).Partitions[0].Leader
	if leader == model.NoNode {
		done(producers.TxnID{}, kerr.CoordinatorNotAvailable)
		return
	}
	request(p, int(leader), verificationTimeout, func(dst *process, answer func(any)) {
		dst.transactions.decide(func(m *transaction.Transactions, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.Add(now, w, add)
		}, answer)
	}, func(answer any, ok bool) {
		switch got := answer.(type) {
		case producers.TxnID:
			done(got, nil)
		case error:
			done(producers.TxnID{}, got)
		default:
			done(producers.TxnID{}, kerr.CoordinatorNotAvailable)
		}
	})
}

// verificationError maps a failed verification to the error that the producer gets.
func verificationError(err error) produceError {
	var code *kerr.Error
	switch {
	case !errors.As(err, &code), code == kerr.ProducerFenced, code == kerr.InvalidProducerIDMapping:
		return errFenced
	case code.Retriable, code == kerr.ConcurrentTransactions:
		return errNotEnoughReplicas
	}
	return errNotInTransaction
}
