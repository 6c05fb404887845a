package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// incarnationFile is in the directory of a mirrored partition. It says which of the topics with this id the log belongs to
// (meta.Image.IncarnationOf): a version, the incarnation, and the CRC-32C of those two lines.
const (
	incarnationFile     = "mirror-incarnation"
	incarnationBytesMax = 4 << 10
)

func formatIncarnation(incarnation uint64) []byte {
	b := fmt.Appendf(nil, "0\n%d\n", incarnation)
	return fmt.Appendf(b, "%08x\n", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// ReadIncarnation returns the incarnation in a log's directory. known is false if the file is missing or damaged.
func ReadIncarnation(fsys vfs.FS, dir string) (incarnation uint64, known bool, _ error) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, incarnationFile), incarnationBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, false, nil
	case err != nil:
		return 0, false, err
	}
	_, _ = fmt.Sscanf(string(data), "0\n%d\n", &incarnation) // the comparison finds any damage
	return incarnation, string(data) == string(formatIncarnation(incarnation)), nil
}

// WriteIncarnation durably sets the incarnation in a log's directory.
func WriteIncarnation(fsys vfs.FS, dir string, incarnation uint64) error {
	return vfs.WriteFileAtomically(fsys, filepath.Join(dir, incarnationFile), formatIncarnation(incarnation))
}

// SoftDeletedDir returns the directory of a soft-deleted log.
func (d *Disk) SoftDeletedDir(k SoftDeletedLog) string { return filepath.Join(d.dir, k.name) }

// Dir returns the directory of the copy.
func (f Future) Dir() string { return f.dir }
