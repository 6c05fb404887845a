package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// copyIndexFile is in the directory of a mirrored partition. It says which of the topics with this id the log belongs to
// (meta.Image.CopyIndexOf): a version, the copy index, and the CRC-32C of those two lines.
const (
	copyIndexFile     = "mirror-incarnation"
	copyIndexBytesMax = 4 << 10
)

func formatCopyIndex(copyIndex uint64) []byte {
	b := fmt.Appendf(nil, "0\n%d\n", copyIndex)
	return fmt.Appendf(b, "%08x\n", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// ReadCopyIndex returns the copy index in a log's directory. known is false if the file is missing or damaged.
func ReadCopyIndex(fsys vfs.FS, dir string) (copyIndex uint64, known bool, _ error) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, copyIndexFile), copyIndexBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, false, nil
	case err != nil:
		return 0, false, err
	}
	_, _ = fmt.Sscanf(string(data), "0\n%d\n", &copyIndex) // the comparison finds any damage
	return copyIndex, string(data) == string(formatCopyIndex(copyIndex)), nil
}

// WriteCopyIndex durably sets the copy index in a log's directory.
func WriteCopyIndex(fsys vfs.FS, dir string, copyIndex uint64) error {
	return vfs.WriteFileAtomically(fsys, filepath.Join(dir, copyIndexFile), formatCopyIndex(copyIndex))
}

// SoftDeletedDir returns the directory of a soft-deleted log.
func (d *Disk) SoftDeletedDir(k SoftDeletedLog) string { return filepath.Join(d.dir, k.name) }

// Dir returns the directory of the copy.
func (f Future) Dir() string { return f.dir }
