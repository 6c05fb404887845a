package sweep

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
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
	if err != nil && c.hitsRecords() && !errors.Is(err, errWrong) {
		err = inOrder(func() error { return t.stop(1) }, t.repairAll, func() error { return t.start(1) },
			t.awaitInSync, t.markEnds, t.verify)
	}
	if err != nil {
		return err
	}
	return inOrder(t.writeRound, t.verify)
}

// markEnds adds a record to each topic. A repaired log may end with lost offsets, and the client does not say when it has passed them.
func (t *trial) markEnds() error {
	return t.withClient(func(ctx context.Context, client *kgo.Client) error {
		written, err := t.history.produce(ctx, client, entry{topic: plain}, entry{topic: compacted, key: "end"}, entry{topic: transactional})
		t.history.committed = append(t.history.committed, written...)
		return err
	})
}

// hitsRecords reports whether the target holds records: a segment, a partition's directory, or the journal after a power loss.
func (c Case) hitsRecords() bool {
	if strings.HasPrefix(c.Target, "__cluster_metadata") {
		return false
	}
	return strings.HasSuffix(c.Target, ".log") || strings.HasSuffix(c.Target, "-0") || c.PowerLoss && strings.Contains(c.Target, "journal")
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
