package sweep

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/tools/cli/logfile/repair"
)

const (
	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
)

// checkSingle demands that a single node loses nothing while its records are whole. If the damage has hit records, the node must serve
// nothing wrong, and after `log repair` all but the offsets that the command names.
func (t *trial) checkSingle(c Case) error {
	err := inOrder(t.awaitInSync, t.verify)
	if err != nil && c.PowerLoss && strings.HasPrefix(c.Target, journal.Dir) && !errors.Is(err, errWrong) {
		return t.checkLostJournal()
	}
	if err != nil && c.hitsRecords() && !errors.Is(err, errWrong) {
		err = inOrder(func() error { return t.stop(1) }, t.repairAll, func() error { return t.start(1) },
			t.awaitInSync, t.markEnds, t.verify)
	}
	if err != nil {
		return err
	}
	return inOrder(t.writeRound, t.verify)
}

// checkLostJournal is for a power loss that has left the newest records in the journal alone. The node has to raise an alarm, and serve all
// records of its earlier run.
func (t *trial) checkLostJournal() error {
	if !slices.ContainsFunc(t.processes[0].Broker.Alarms(), func(a nodeinfo.Alarm) bool { return a.Kind.Fault() }) {
		return errors.New("records are lost without an alarm")
	}
	h := t.history
	h.producerID, h.named = -1, map[string][]repair.Range{offsetsTopic: {{}}}
	for _, e := range h.committed[len(t.past.history.committed):] {
		h.named[e.topic] = append(h.named[e.topic], repair.Range{First: model.Offset(e.offset), Last: model.Offset(e.offset)})
	}
	return inOrder(t.awaitInSync, t.abortHanging, t.markEnds, t.verify)
}

// abortHanging does what the manual asks for after a possible loss. A log may have kept a transaction's records, and lost its marker.
func (t *trial) abortHanging() error {
	c, err := client.New(client.Options{
		Servers: []string{inprocess.ClientAddress(1)}, Timeout: patience,
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return t.clients.Dial(ctx, address) },
	})
	if err != nil {
		return err
	}
	defer c.Close()
	hanging, err := transactions.FindHanging(context.Background(), c, nil, 0)
	for _, open := range hanging {
		err = errors.Join(err, transactions.AbortHanging(context.Background(), c, open.Place, open.StartOffset))
	}
	return err
}

// markEnds adds a record to each topic. A log may end with lost or skipped offsets, and the client does not say when it has passed them.
func (t *trial) markEnds() error {
	return t.withClient(func(ctx context.Context, client *kgo.Client) error {
		written, err := t.history.produce(ctx, client, entry{topic: plain}, entry{topic: compacted, key: "end"}, entry{topic: transactional})
		t.history.committed = append(t.history.committed, written...)
		return err
	})
}

// hitsRecords reports whether the target is a segment or a partition's directory.
func (c Case) hitsRecords() bool {
	if strings.HasPrefix(c.Target, "__cluster_metadata") {
		return false
	}
	return strings.HasSuffix(c.Target, ".log") || strings.HasSuffix(c.Target, "-0")
}

// repairAll runs `log repair` on every partition, and notes the offsets that it names.
func (t *trial) repairAll() error {
	h := t.history
	h.named = map[string][]repair.Range{}
	for _, topic := range []string{plain, compacted, transactional, offsetsTopic, transactionsTopic} {
		report, err := repair.Run(context.Background(), repair.Options{
			FS: t.disks[0], Dir: path.Join(dataDir, topic+"-0"), End: model.NoOffset, Progress: func(int64, int64) {},
		})
		if err != nil {
			return fmt.Errorf("repair %s: %w", topic, err)
		}
		named := report.Lost
		if report.Skipped != nil {
			named = append(named, *report.Skipped)
		}
		for _, doubt := range report.Aborted {
			named = append(named, doubt.Range)
		}
		h.named[topic] = named
	}
	if len(h.named[transactionsTopic]) > 0 {
		h.producerID = -1 // the transactional id may get another
	}
	return nil
}

// givenUp reports whether `log repair` has named a record's offset.
func (h *history) givenUp(e entry) bool {
	return slices.ContainsFunc(h.named[e.topic], func(r repair.Range) bool { return int64(r.First) <= e.offset && e.offset <= int64(r.Last) })
}
