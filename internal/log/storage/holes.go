package storage

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	holesFile     = "holes-checkpoint"
	holesFormat   = "0\n%d %q\n"
	holesBytesMax = 4 << 10
)

// Holes is the note that `chronik log repair` leaves in a log from which records are lost, so that the node looks for
// them in the object store.
type Holes struct {
	// From is the first lost offset, or the greatest possible one if only the end of the log may be lost.
	From model.Offset
	// Aside names the directory, beside the log's, to which the node has copied the log before truncating it; or "".
	Aside string
}

// ReadHoles returns the note in a log's directory, or nil. A damaged note stands for holes anywhere.
func ReadHoles(fsys vfs.FS, dir string) (*Holes, error) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, holesFile), holesBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	}
	var h Holes
	n, _ := fmt.Sscanf(string(data), holesFormat, &h.From, &h.Aside)
	intact := bytes.Equal(data, appendChecksum(h.text())) || bytes.Equal(data, h.text()) // release 0.5 writes no checksum
	if n != 2 || !intact || h.Aside != "" && !isDivergedName(h.Aside) {
		h = Holes{}
	}
	return &h, nil
}

func isDivergedName(name string) bool {
	return filepath.Base(name) == name && strings.HasSuffix(name, divergedDirSuffix)
}

// Write durably replaces the note in a log's directory.
func (h *Holes) Write(fsys vfs.FS, dir string) error {
	return vfs.WriteFileAtomically(fsys, filepath.Join(dir, holesFile), appendChecksum(h.text()))
}

func (h *Holes) text() []byte { return fmt.Appendf(nil, holesFormat, int64(h.From), h.Aside) }

// RemoveHoles durably removes the note from a log's directory.
func RemoveHoles(fsys vfs.FS, dir string) error {
	if err := fsys.Remove(filepath.Join(dir, holesFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return fsys.SyncDir(dir)
}

// ReadAside calls take with each batch in a directory that CopyAside has made, in order.
func ReadAside(fsys vfs.FS, dir string, take func(record.Batch) error) error {
	files, err := fsys.ReadDir(dir)
	slices.SortFunc(files, func(a, b vfs.Info) int { return strings.Compare(a.Name, b.Name) })
	for i := 0; i < len(files) && err == nil; i++ {
		err = readAsideFile(fsys, filepath.Join(dir, files[i].Name), take)
	}
	return err
}

func readAsideFile(fsys vfs.FS, path string, take func(record.Batch) error) (err error) {
	const lengthAt, lengthEnd = 8, 12 // a batch begins with its base offset, and the length of what follows
	file, err := fsys.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	left, err := file.Size()
	in := bufio.NewReader(io.NewSectionReader(file, 0, left))
	for left > 0 && err == nil {
		var data []byte
		var b record.Batch
		if data, err = in.Peek(lengthEnd); err == nil {
			data = make([]byte, min(lengthEnd+int64(binary.BigEndian.Uint32(data[lengthAt:])), left))
			_, err = io.ReadFull(in, data)
		}
		if err == nil {
			b, _, err = record.Split(data)
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		left -= int64(len(b))
		err = take(b)
	}
	return err
}
