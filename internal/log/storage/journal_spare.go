package storage

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

// journalBusyShare says when a journal counts as busy: when it has filled 1/32 of a file in less than that share of the checkpoint
// interval. It will then go on to recycle its files.
const journalBusyShare = 32

// fillSpareJournalFile writes zeros to the file of the next generation, and reports whether to change to that at once, since the
// current file still has to grow. A commit that extends its file takes twice as long. Zeros in the same file would not help: the file
// system lets no commit write meanwhile.
//
// It leaves the disk to commits for half of the time, and gives up if the journal or the disk gets full.
func (d *Disk) fillSpareJournalFile(ctx context.Context) (change bool, err error) {
	j := &d.journal
	j.checkpointing <- struct{}{}
	defer func() { <-j.checkpointing }()
	j.writing.Lock()
	j.mu.Lock()
	spare, size, short := j.writer.Spare(), j.bytesMax, j.writer.FileBytes() < j.bytesMax/2
	j.mu.Unlock()
	j.writing.Unlock()
	last := time.Now()
	whole, err := spare.Fill(size, func() bool {
		d.maybeCheckSpace()
		stopped := retry.Sleep(ctx, time.Since(last)) != nil
		last = time.Now()
		return !stopped && len(j.filled) == 0 && !j.emptying.Load() && d.Full() == nil && d.Err() == nil
	})
	if err != nil {
		return false, d.fail("write zeros to the journal", err)
	}
	return whole && short, nil
}
