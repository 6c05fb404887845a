package storage

import (
	"encoding/hex"
	"fmt"
	"io"
	"iter"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// unconfirmedFormat ends the name of an AsideUnconfirmed. So the name is all that is needed to look for its records.
const unconfirmedFormat = "-%x-%d-%d-%d" + unconfirmedDirSuffix

// Evicted is the offsets [From, To) of a partition, which the object store should have.
type Evicted struct {
	Topic     model.TopicID
	Partition model.Partition
	From, To  model.Offset
}

func (e Evicted) suffix() string {
	return fmt.Sprintf(unconfirmedFormat, e.Topic[:], e.Partition, e.From, e.To)
}

// parseEvicted parses the part of a directory's name that follows its last dot.
func parseEvicted(name string) (e Evicted, ok bool) {
	_, suffix, _ := strings.Cut(name, "-")
	topic, numbers, _ := strings.Cut(suffix, "-")
	id, _ := hex.DecodeString(topic) // errors fail the comparison below
	copy(e.Topic[:], id)
	_, _ = fmt.Sscanf(numbers, "%d-%d-%d", &e.Partition, &e.From, &e.To)
	return e, "-"+suffix == e.suffix()
}

// CopyUnconfirmedAside is CopyRangeAside for an AsideUnconfirmed.
func (l *Log) CopyUnconfirmedAside(e Evicted) (a Aside, ok bool, err error) {
	return l.copyAside(e.From, e.To, e.suffix())
}

// KeepForEver durably turns an AsideUnconfirmed into an AsideDiverged.
func (a Aside) KeepForEver() (Aside, error) {
	d := a.disk
	kept, _ := d.RegisterAside(strings.TrimSuffix(filepath.Base(a.Path), a.Evicted.suffix()) + divergedDirSuffix)
	if err := d.fs.Rename(a.Path, kept.Path); err != nil {
		return kept, err
	}
	return kept, d.fs.SyncDir(d.dir)
}

// Open is OpenAside for a directory of the register.
func (a Aside) Open() *AsideReader { return OpenAside(a.disk.fs, a.Path) }

// AsideReader reads ascending ranges of a directory that was set aside.
type AsideReader struct {
	next    func() (record.Batch, bool)
	stop    func()
	batch   record.Batch // the first that was not returned yet, or nil
	aborted []abortedUntil
}

type abortedUntil struct {
	Aborted
	marker model.Offset
}

// OpenAside returns a reader, which must be closed. The directory has no transaction index, so the reader knows only the
// aborted transactions that begin and end there. It ends at the first batch that cannot be read.
func OpenAside(fsys vfs.FS, dir string) *AsideReader {
	r := new(AsideReader)
	open := make(map[model.ProducerID]model.Offset)
	_ = ReadAside(fsys, dir, func(b record.Batch) error {
		first, isOpen := open[b.ProducerID()]
		switch {
		case b.Attributes().Control():
			delete(open, b.ProducerID())
			if isOpen && b.Aborts() {
				r.aborted = append(r.aborted, abortedUntil{Aborted{ProducerID: b.ProducerID(), FirstOffset: first}, b.BaseOffset()})
			}
		case b.Attributes().Transactional() && !isOpen:
			open[b.ProducerID()] = b.BaseOffset()
		}
		return nil
	})
	r.next, r.stop = iter.Pull(func(yield func(record.Batch) bool) {
		_ = ReadAside(fsys, dir, func(b record.Batch) error {
			if !yield(b) {
				return io.EOF
			}
			return nil
		})
	})
	r.batch, _ = r.next()
	return r
}

// Read appends the batches of [from, to) to buf until that has maxBytes, and returns the offset after them.
func (r *AsideReader) Read(from, to model.Offset, maxBytes int, buf []byte) (_ []byte, aborted []Aborted, next model.Offset, _ error) {
	for next = from; r.batch != nil && r.batch.BaseOffset() < to && len(buf) < maxBytes; r.batch, _ = r.next() {
		if r.batch.NextOffset() > from {
			buf, next = append(buf, r.batch...), r.batch.NextOffset()
		}
	}
	for _, a := range r.aborted {
		if a.FirstOffset < next && a.marker >= from {
			aborted = append(aborted, a.Aborted)
		}
	}
	return buf, aborted, next, nil
}

// Close releases the reader's file.
func (r *AsideReader) Close() { r.stop() }
