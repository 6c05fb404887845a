package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// batchBytes is the size before compression at which a batch is closed.
	batchBytes = 512 << 10
	// batchBytesMax has room for a full batch plus the largest record that can be fetched.
	batchBytesMax = 512<<20 + 2*batchBytes
)

func (d Dir) records(topic, partition int) string {
	return filepath.Join(d.path(recordsName), fmt.Sprintf("%d-%d.batches", topic, partition))
}

// Writer writes the records of one partition. It has an open file and a buffer only from an Append to the next
// Pause, so a backup can have one for each partition.
type Writer struct {
	path    string
	file    *os.File
	sum     hash.Cloner
	batch   record.Builder
	base    model.Offset // of the batch
	content Content
}

// Mark is a position in a Writer's file that Rewind can return to. The zero Mark is the empty file.
type Mark struct {
	sum     hash.Cloner
	content Content
}

// Records counts the records before the mark.
func (m Mark) Records() int64 { return m.content.Records }

// Create creates the file of a partition. topic is the topic's index in the manifest.
func (d Dir) Create(topic, partition int) (*Writer, error) {
	w := &Writer{path: d.records(topic, partition)}
	file, err := os.OpenFile(w.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	return w, errors.Join(file.Close(), w.reset(Mark{}))
}

func (w *Writer) reset(to Mark) (err error) {
	if to.sum == nil {
		to = Mark{sha256.New().(hash.Cloner), Content{OldestTimestamp: -1}}
	}
	w.content = to.content
	w.sum, err = to.sum.Clone()
	return err
}

func (w *Writer) open() (err error) {
	if w.file == nil {
		w.file, err = os.OpenFile(w.path, os.O_WRONLY|os.O_APPEND, 0)
	}
	return err
}

// Append adds a record whose offset is above the last one's.
func (w *Writer) Append(r record.Record) error {
	if w.batch.Size() >= batchBytes || r.Offset-w.base > math.MaxInt32 {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if w.batch.Count() == 0 {
		w.base = r.Offset
		w.batch.Reset(record.BuildOptions{Codec: record.CodecZstd, Level: 1, BaseOffset: r.Offset})
	}
	w.batch.AppendAt(r.Offset, r.Timestamp, r.Key, r.Value, r.Headers...)
	w.content.Records++
	t := int64(r.Timestamp)
	isOldest := w.content.OldestTimestamp < 0 || t < w.content.OldestTimestamp
	if t >= 0 && isOldest {
		w.content.OldestTimestamp = t
	}
	return nil
}

func (w *Writer) flush() error {
	if w.batch.Count() == 0 {
		return nil
	}
	if err := w.open(); err != nil {
		return err
	}
	n, err := io.MultiWriter(w.file, w.sum).Write(w.batch.Build())
	w.content.Bytes += int64(n)
	w.batch.Reset(record.BuildOptions{})
	return err
}

// Pause writes out what was appended, releases the file and the buffer, and returns the current position.
func (w *Writer) Pause() (Mark, error) {
	err := w.flush()
	if w.file != nil {
		err = errors.Join(err, w.file.Close())
	}
	w.file = nil
	w.batch = record.Builder{}
	sum, failure := w.sum.Clone()
	return Mark{sum, w.content}, errors.Join(err, failure)
}

// Rewind drops the records after a mark.
func (w *Writer) Rewind(to Mark) error {
	if _, err := w.Pause(); err != nil || w.content.Bytes == to.content.Bytes {
		return err
	}
	return errors.Join(os.Truncate(w.path, to.content.Bytes), w.reset(to))
}

// Close fsyncs and closes the file, and returns its description for the manifest.
func (w *Writer) Close() (Content, error) {
	if err := w.open(); err != nil {
		return Content{}, err
	}
	err := errors.Join(w.flush(), w.file.Sync(), w.file.Close())
	w.file = nil
	w.batch = record.Builder{}
	w.content.SHA256 = hex.EncodeToString(w.sum.Sum(nil))
	return w.content, err
}

// Read visits the records of a partition, which are valid during the call. It checks each batch
// before its records are visited, and the whole file at the end.
func (d Dir) Read(topic, partition int, want Content, visit func(record.Record) error) error {
	path := d.records(topic, partition)
	file, err := os.Open(path)
	if err != nil {
		return unreadable(path, err)
	}
	defer file.Close() //nolint:errcheck // nothing was written
	sum := sha256.New()
	var buffer bytes.Buffer
	var count int64
	for {
		records, err := nextBatch(io.TeeReader(file, sum), &buffer)
		if errors.Is(err, io.EOF) && buffer.Len() == 0 {
			break
		}
		if err != nil {
			return damaged(path, err)
		}
		for r, ok, err := records.Next(); ok || err != nil; r, ok, err = records.Next() {
			if err != nil {
				return damaged(path, err)
			}
			if err := visit(r); err != nil {
				records.Close()
				return err
			}
			count++
		}
	}
	if count != want.Records {
		return damaged(path, fmt.Errorf("it has %d records of %d", count, want.Records))
	}
	if hex.EncodeToString(sum.Sum(nil)) != want.SHA256 {
		return damaged(path, errChecksum)
	}
	return nil
}

// nextBatch reads and checks one batch. The buffer grows with the bytes actually read, whatever length the header claims.
func nextBatch(in io.Reader, buffer *bytes.Buffer) (*record.Reader, error) {
	buffer.Reset()
	if _, err := io.CopyN(buffer, in, record.LengthPrefix); err != nil {
		return nil, err
	}
	size, err := record.SizeOf(buffer.Bytes())
	if err != nil {
		return nil, err
	}
	if _, err := buffer.ReadFrom(io.LimitReader(in, min(size, batchBytesMax)-record.LengthPrefix)); err != nil {
		return nil, err
	}
	batch, _, err := record.Split(buffer.Bytes())
	if err != nil {
		return nil, err
	}
	if err := batch.CheckCRC(); err != nil {
		return nil, err
	}
	return batch.Records(record.Limits{DecompressedBytesMax: batchBytesMax})
}
