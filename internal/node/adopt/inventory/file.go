package inventory

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// Dir is the subdirectory of the data directory that holds the inventory and the plan. Only its owner may read it,
// because both files contain SCRAM keys.
const Dir = ".adoption"

// Name is the name of a file in Dir. Each file contains a result of Encode.
type Name string

const (
	// File contains the Inventory. The first start removes the file before the node registers, so a node that still has
	// the file has never served clients.
	File Name = "inventory"
	// PlanFile contains the plan. The file is kept, because a node that starts late fetches the plan from the others.
	PlanFile Name = "plan"
)

const (
	// format is the header line of an encoded value. Gzip-compressed JSON follows; gzip provides the checksum.
	format = "chronik adoption 1\n"
	// encodedBytesMax limits a file so that it fits into one request between nodes, in base64. 100,000 partitions take
	// about 3 MB.
	encodedBytesMax = 40 << 20
	// decodedBytesMax limits the size of the decompressed JSON.
	decodedBytesMax = 1 << 30
)

// Encode returns an inventory or a plan as it is stored and sent. Equal values give the same bytes.
func Encode(v any) ([]byte, error) {
	b := bytes.NewBufferString(format)
	compressor := gzip.NewWriter(b)
	if err := errors.Join(json.NewEncoder(compressor).Encode(v), compressor.Close()); err != nil {
		return nil, err
	}
	if b.Len() > encodedBytesMax {
		return nil, fmt.Errorf("the cluster's metadata takes %d MiB, and an adoption allows %d: "+
			"copy the cluster with chronik mirror",
			b.Len()>>20, encodedBytesMax>>20)
	}
	return b.Bytes(), nil
}

// Decode parses an encoded inventory or plan. The caller adds to an error which file or node it concerns.
func Decode[T any](encoded []byte) (*T, error) {
	compressed, ok := bytes.CutPrefix(encoded, []byte(format))
	if !ok {
		return nil, errors.New("it is damaged, or from another release: adopt and start all nodes with the same release")
	}
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	var text []byte
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(r, decodedBytesMax))
	}
	v := new(T)
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return nil, fmt.Errorf("it is damaged: %w", err)
	}
	return v, nil
}

// Path returns the file's path below a data directory.
func (n Name) Path(dataDir string) string { return filepath.Join(dataDir, Dir, string(n)) }

// Read returns the file's content, or nil if there is no such file.
func (n Name) Read(fsys vfs.FS, dataDir string) ([]byte, error) {
	encoded, err := vfs.ReadFile(fsys, n.Path(dataDir), encodedBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", n.Path(dataDir), err)
	case len(encoded) == 0:
		return nil, fmt.Errorf("%s is damaged: it is empty", n.Path(dataDir))
	}
	return encoded, nil
}

// Write replaces the file, atomically and durably.
func (n Name) Write(fsys vfs.FS, dataDir string, encoded []byte) error {
	dir := filepath.Join(dataDir, Dir)
	if err := vfs.MkdirAllSynced(fsys, dir); err != nil {
		return fmt.Errorf("make %s: %w", dir, err)
	}
	if err := vfs.MakePrivate(fsys, dir); err != nil {
		return fmt.Errorf("make %s private: %w", dir, err)
	}
	return vfs.WriteFileAtomically(fsys, n.Path(dataDir), encoded)
}

// Remove durably removes the file.
func (n Name) Remove(fsys vfs.FS, dataDir string) error {
	if err := fsys.Remove(n.Path(dataDir)); err != nil {
		return fmt.Errorf("remove %s: %w", n.Path(dataDir), err)
	}
	return fsys.SyncDir(filepath.Join(dataDir, Dir))
}
