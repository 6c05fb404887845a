package txnrecovery

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// logFile is the .log file of a segment.
type logFile struct {
	fsys     vfs.FS
	path     string // without the suffix
	base     model.Offset
	size     int64
	modified model.Timestamp // the file's modification time
}

// listLog returns the segments of a partition's directory that are not empty, in order.
func listLog(fsys vfs.FS, dir string) (files []logFile, err error) {
	entries, err := fsys.ReadDir(dir)
	for _, e := range entries {
		name, isLog := strings.CutSuffix(e.Name, ".log")
		base, parseErr := strconv.ParseInt(name, 10, 64)
		if isLog && parseErr == nil && e.Size > 0 {
			files = append(files, logFile{fsys, filepath.Join(dir, name), model.Offset(base), e.Size, model.TimestampOf(e.ModTime)})
		}
	}
	return files, err
}

// read opens the file, calls use, and closes the file.
func (f logFile) read(use func(segment.Log) error) error {
	file, err := f.fsys.Open(f.path + ".log")
	if err != nil {
		return err
	}
	return errors.Join(use(segment.Log{Name: f.path + ".log", File: file, Size: f.size}), file.Close())
}

// searchIndex calls find with the segment's offset index, and returns the resulting byte position. If the segment has
// no index file, the position is 0.
func (f logFile) searchIndex(find func(segment.OffsetIndex) (int64, error)) (position int64, err error) {
	file, err := f.fsys.Open(f.path + ".index")
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	size, err := file.Size()
	if err == nil {
		position, err = find(segment.OffsetIndex{Name: f.path + ".index", Base: f.base, File: file, Entries: int(size / segment.OffsetEntrySize)})
	}
	return position, errors.Join(err, file.Close())
}

// eachRecord calls visit for every record in a partition's directory, in order. It stops at the first error.
func eachRecord(fsys vfs.FS, dir string, visit func(record.Batch, record.Record) error) error {
	files, err := listLog(fsys, dir)
	if err != nil || len(files) == 0 {
		return err
	}
	buf := make([]byte, segment.ScanBufferBytes)
	for _, f := range files {
		err := f.read(func(l segment.Log) error {
			for position := int64(0); position < l.Size; {
				batches, err := l.ReadVerified(buf, position)
				if err == nil {
					err = visitBatches(batches, visit)
				}
				if err != nil {
					return err
				}
				position += int64(len(batches))
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("read %s: %w", dir, err)
		}
	}
	return nil
}

func visitBatches(batches []byte, visit func(record.Batch, record.Record) error) error {
	for len(batches) > 0 {
		b, rest, err := record.Split(batches)
		if err == nil {
			err = visitBatch(b, visit)
		}
		if err != nil {
			return err
		}
		batches = rest
	}
	return nil
}

func visitBatch(b record.Batch, visit func(record.Batch, record.Record) error) error {
	reader, err := b.Records(record.Limits{})
	if err != nil {
		return err
	}
	defer reader.Close()
	for {
		r, more, err := reader.Next()
		if err != nil || !more {
			return err
		}
		err = visit(b, r)
		if err != nil {
			return fmt.Errorf("record at offset %d: %w", r.Offset, err)
		}
	}
}
