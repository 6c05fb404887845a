package storage

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A batch that recovery can read is not necessarily on the disk, and a sync does not necessarily put it there. If a write of the last
// process has failed, Linux keeps its pages in the cache as clean ones: they are read like any others, and no sync writes them. The log
// would acknowledge the producer's retry, and have a hole after the next reboot. A disk that fails cannot record that it has, so after any
// crash recovery writes again each batch that it accepts and does not know to be on the disk.
//
// The other files need no such care. Indexes and producer snapshots above the recovery point are made anew, a replay writes all that the
// journal has, and a small file gets its name only after its sync has succeeded.
//
// Crash points: the same bytes go to the same place, and a sector is written whole or not at all. So a batch that was on the disk stays there.

// rewrite writes a segment's batches again from a position on. The caller syncs them.
//
// It checks the batches once more, in the very bytes that it writes: a page may have been evicted since the first check.
func (r *recovery) rewrite(s *logSegment, from int64) error {
	if from == s.size.Load() || s.linked { // a linked file was not written by this node, and must not be
		return nil
	}
	r.rewritten = true
	scan := segment.Scanner{
		File: rewritingReader{s.file, r.log.disk}, Size: s.size.Load(), Buffer: r.buf, CheckCRC: true, Position: from, Epoch: model.NoLeaderEpoch,
	}
	for scan.Position < scan.Size {
		if _, err := scan.Next(); err != nil {
			return r.failed("write the end of "+s.logPath+" again", err)
		}
	}
	return nil
}

// rewritingReader writes back whatever it reads.
type rewritingReader struct {
	file vfs.File
	disk *Disk
}

func (w rewritingReader) ReadAt(p []byte, off int64) (int, error) {
	n, err := w.file.ReadAt(p, off)
	if n < len(p) {
		return n, err
	}
	if err := w.disk.writeUrgently(w.file, p, off); err != nil {
		return 0, err
	}
	return n, nil
}

// writeUrgently writes bytes that a start cannot do without. On a full disk it first removes deleted files, and then the ballast.
func (d *Disk) writeUrgently(f vfs.File, data []byte, position int64) error {
	_, err := f.WriteAt(data, position)
	for more := true; more && vfs.ShortageOf(err) == vfs.SpaceShortage; {
		d.remover.findDeleted(d)
		d.RemoveDeleted()
		more = DropBallast(d.fs, d.dir)
		_, err = f.WriteAt(data, position)
	}
	return err
}
