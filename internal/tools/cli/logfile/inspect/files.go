package inspect

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// checkFile checks a file that is neither a segment nor an index. Unknown files pass.
func checkFile(path string) []Finding {
	info, err := os.Stat(path)
	if err != nil {
		return unreadable(path, err)
	}
	name := filepath.Base(path)
	switch {
	case name == "normal-epoch-checkpoint", name == "replica-checkpoint":
		return checkSum(path, Warning, remedyRestart, func(sum uint32) []byte { return fmt.Appendf(nil, "%08x\n", sum) })
	case name == "quorum-state", strings.HasSuffix(name, ".checkpoint"):
		if !isChronikDir(filepath.Join(filepath.Dir(path), "..")) {
			return nil // Kafka's files of these names have other formats
		}
		return checkSum(path, Damage, remedyMetadata, func(sum uint32) []byte { return binary.BigEndian.AppendUint32(nil, sum) })
	case info.Size() == 0:
		return nil // created, and not yet written
	}
	err = storage.CheckSmallFile(vfs.OS(), path)
	corrupt, ok := errors.AsType[*storage.CorruptError](err)
	if !ok {
		return unreadable(path, err)
	}
	const reasonMax = 200 // it may quote the file
	f := Finding{Warning, path, wholeFile, fmt.Sprintf("the file is not valid: %.*s", reasonMax, corrupt.Reason), remedyRebuild}
	// The manifests and the segments know better than such a file, which is therefore left for the node to replace.
	if !strings.HasSuffix(name, ".snapshot") {
		f.Remedy = remedyRestart
	}
	return []Finding{f}
}

// isChronikDir reports whether a data directory was written by chronik rather than Kafka.
func isChronikDir(dataDir string) bool {
	const bytesMax = 64 << 10
	text, err := vfs.ReadFile(vfs.OS(), filepath.Join(dataDir, "meta.properties"), bytesMax)
	return err == nil && bytes.Contains(text, []byte("software=chronik"))
}

// checkSum checks a file that ends with the CRC-32C of its preceding bytes, in the fixed-length encoding that form produces.
func checkSum(path string, severity Severity, remedy string, form func(uint32) []byte) []Finding {
	file, err := os.Open(path)
	if err != nil {
		return unreadable(path, err)
	}
	defer file.Close() //nolint:errcheck // it was only read
	info, err := file.Stat()
	if err != nil {
		return unreadable(path, err)
	}
	sum, end := crc32.New(crc32.MakeTable(crc32.Castagnoli)), form(0)
	if body := info.Size() - int64(len(end)); body > 0 {
		if _, err = io.CopyN(sum, file, body); err == nil {
			_, err = io.ReadFull(file, end)
		}
		if err != nil || bytes.Equal(end, form(sum.Sum32())) {
			return unreadable(path, err)
		}
	}
	return []Finding{{severity, path, wholeFile, "its checksum does not match", remedy}}
}
