package transactions

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// StateError says that a transaction is not in a state in which it may be aborted.
type StateError string

func (e StateError) Error() string { return string(e) }

// Fence aborts the transaction that an id began at startMillis, if it is still open. It sends InitProducerId, as a new
// producer with the same id would.
func Fence(ctx context.Context, c *client.Cluster, id string, startMillis int64) error {
	d, err := Describe(ctx, c, id)
	if err != nil {
		return err
	}
	if d.State != "Ongoing" || d.StartMillis != startMillis {
		return StateError("the transaction has ended meanwhile")
	}
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID = &id
	request.TransactionTimeoutMillis = d.TimeoutMillis
	response, err := request.RequestWith(ctx, c)
	// CONCURRENT_TRANSACTIONS means that the outcome is decided, and the markers are being written.
	if err == nil && response.ErrorCode != kerr.ConcurrentTransactions.Code {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	return err
}

// HangingAt returns the hanging transaction that begins at an offset, and fails if there is none.
func HangingAt(ctx context.Context, c *client.Cluster, at Place, start int64) (none Open, _ error) {
	all, err := FindOpen(ctx, c, at.Set())
	if err != nil {
		return none, err
	}
	if all = slices.DeleteFunc(all, func(o Open) bool { return o.StartOffset != start }); len(all) == 0 {
		return none, StateError(fmt.Sprintf("no open transaction begins at offset %d of %s", start, at))
	}
	hanging, known, err := FilterHanging(ctx, c, all)
	switch {
	case known.WillEnd(all[0]):
		return none, StateError(fmt.Sprintf("the transaction does not hang, and may still be committed; "+
			"chronik txn abort with its id, %q, aborts all of it", known[all[0].ProducerID].TxnID))
	case len(hanging) == 0:
		return none, cmp.Or[error](err, StateError("the transaction has just ended, or written more records"))
	}
	return hanging[0], nil
}

// AbortHanging writes an abort marker for the transaction that begins at an offset, if it still hangs.
func AbortHanging(ctx context.Context, c *client.Cluster, at Place, start int64) error {
	o, err := HangingAt(ctx, c, at, start)
	if err != nil {
		return err
	}
	// The coordinator epoch is -1 if the partition has no marker of this producer yet.
	results, err := c.WriteTxnMarkers(ctx, kadm.TxnMarkers{
		ProducerID: o.ProducerID, ProducerEpoch: o.ProducerEpoch, CoordinatorEpoch: max(0, o.CoordinatorEpoch), Topics: at.Set(),
	})
	results.EachPartition(func(p kadm.TxnMarkersPartitionResponse) { err = cmp.Or(err, p.Err) })
	return err
}
