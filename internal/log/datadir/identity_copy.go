package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/platform/properties"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// MetaCopyFile is a second copy of MetaFile, from which that is restored if it is missing, damaged or outdated. Both
// have two more lines after the second:
//
//	checksum=5e2a91c0
//	revision=3
//
// The checksum is the CRC-32C of all other lines, and the revision counts the writes. The lines stand near the top, so
// that a file which is cut before them has no node.id either. A MetaFile without them, as Kafka and release 0.4
// write it, counts as it is.
const (
	MetaCopyFile = MetaFile + ".copy"
	checksumKey  = "checksum"
	revisionKey  = "revision"
)

// metaVersion is the content of MetaFile or of its copy.
type metaVersion struct {
	text []byte
	err  error // of reading
	// hasChecksum is set if the file has the line, and matches if that is right. Only then is revision set.
	hasChecksum, matches bool
	revision             uint64
}

func checksumLine(others []byte) string {
	return fmt.Sprintf("%s=%08x\n", checksumKey, crc32.Checksum(others, crc32.MakeTable(crc32.Castagnoli)))
}

// withChecksum returns the text of an identity with the two additional lines.
func withChecksum(i *identity, revision uint64) []byte {
	lines := bytes.SplitAfterN(i.format(), []byte("\n"), 3)
	head, rest := slices.Concat(lines[0], lines[1]), fmt.Appendf(nil, "%s=%d\n%s", revisionKey, revision, lines[2])
	return slices.Concat(head, []byte(checksumLine(slices.Concat(head, rest))), rest)
}

func readMetaVersion(fsys vfs.FS, dir, name string) (v metaVersion) {
	v.text, v.err = vfs.ReadFile(fsys, filepath.Join(dir, name), metaBytesMax)
	at := bytes.Index(v.text, []byte(checksumKey+"="))
	v.hasChecksum = v.err == nil && at >= 0
	if !v.hasChecksum {
		return v
	}
	_, rest, _ := bytes.Cut(v.text[at:], []byte("\n"))
	v.matches = bytes.HasPrefix(v.text[at:], []byte(checksumLine(slices.Concat(v.text[:at], rest))))
	if v.matches {
		line, _, _ := bytes.Cut(rest, []byte("\n"))
		v.revision, _ = strconv.ParseUint(strings.TrimPrefix(string(line), revisionKey+"="), 10, 64) // else 0
	}
	return v
}

// readMeta returns the text of a directory's MetaFile, or of the copy if that is better. Without either, the error is
// fs.ErrNotExist.
func readMeta(fsys vfs.FS, dir string) ([]byte, error) {
	text, _, err := chooseMeta(readMetaVersion(fsys, dir, MetaFile), readMetaVersion(fsys, dir, MetaCopyFile))
	return text, err
}

// chooseMeta decides between MetaFile and its copy. fault says what is wrong with MetaFile, or is "".
func chooseMeta(main, second metaVersion) (text []byte, fault string, err error) {
	switch {
	case !second.matches && main.hasChecksum && !main.matches:
		return nil, "", errors.New("its checksum does not match, and there is no intact " + MetaCopyFile +
			": put it back, or check its lines and remove the one with the checksum")
	case !second.matches:
		return main.text, "", main.err
	case main.err != nil:
		return second.text, main.err.Error(), nil //nolint:nilerr // the copy stands in, and the error is reported as the fault
	case main.matches && main.revision < second.revision && sameOwner(main.text, second.text):
		return second.text, "it is older than its copy", nil
	case main.matches, !main.hasChecksum && writtenByOthers(main.text):
		return main.text, "", nil
	}
	return withLostMarks(second, main.text)
}

// sameOwner reports whether two texts name the same node and cluster. The earlier may not know the cluster yet.
func sameOwner(earlier, later []byte) bool {
	a, errA := parseIdentity(earlier)
	b, errB := parseIdentity(later)
	return errA == nil && errB == nil && a.node == b.node && (a.cluster == "" || a.cluster == b.cluster)
}

// writtenByOthers reports whether a text without a checksum is Kafka's, an earlier release's or an operator's. A key
// that none of them writes is what remains of the checksum.
func writtenByOthers(text []byte) bool {
	all, _ := properties.Parse(text) // parseIdentity fails too
	known := []string{
		"version", "software", revisionKey, "cluster.id", "node.id", "broker.id", "directory.id", "directory.role",
		"adoption.stage", "adoption.directories",
	}
	for _, p := range all {
		if !slices.Contains(known, p.Name) && !strings.HasPrefix(p.Name, logDirPrefix) {
			return false
		}
	}
	_, err := parseIdentity(text)
	return err == nil
}

// withLostMarks returns the copy's text, with the log directories that an operator has marked as lost in MetaFile. That
// is the one edit that leaves a wrong checksum and is no fault.
func withLostMarks(second metaVersion, main []byte) (text []byte, fault string, err error) {
	i, err := parseIdentity(second.text)
	if err != nil {
		return nil, "", fmt.Errorf("it is damaged, and %s: %w", MetaCopyFile, err)
	}
	fault = "it is damaged, or was edited without removing its checksum"
	edited, _ := parseIdentity(main) // without logs if it cannot be parsed
	for id := range i.logs {
		if edited.logs[id] == lostPath {
			i.logs[id], fault = lostPath, ""
		}
	}
	return withChecksum(&i, second.revision), fault, nil
}

// writeMeta durably writes an identity. The copy comes first, so that it is never older. A directory that is being
// adopted has none, since it may go back to Kafka.
func writeMeta(fsys vfs.FS, dir string, i *identity) error {
	path, copyPath := filepath.Join(dir, MetaFile), filepath.Join(dir, MetaCopyFile)
	if i.stage == Moving || i.stage == Building {
		if err := errors.Join(ignoreNotExist(fsys.Remove(copyPath+".tmp")), ignoreNotExist(fsys.Remove(copyPath))); err != nil {
			return err
		}
		return vfs.WriteFileAtomically(fsys, path, i.format())
	}
	text := withChecksum(i, 1+max(readMetaVersion(fsys, dir, MetaFile).revision, readMetaVersion(fsys, dir, MetaCopyFile).revision))
	if err := vfs.WriteFileAtomically(fsys, copyPath, text); err != nil {
		return err
	}
	return vfs.WriteFileAtomically(fsys, path, text)
}

// mendIdentity writes MetaFile and its copy again, unless both are intact and equal. A failure is only logged: the
// identity is known, and the node must start on a full disk too.
func (d *Directory) mendIdentity(logger *slog.Logger) {
	main, second := readMetaVersion(d.fs, d.Path, MetaFile), readMetaVersion(d.fs, d.Path, MetaCopyFile)
	if d.fresh || main.matches && bytes.Equal(main.text, second.text) {
		return
	}
	if _, fault, _ := chooseMeta(main, second); fault != "" { // readIdentity has reported any error
		logger.Warn("The directory's identity is restored from "+MetaCopyFile, "file", filepath.Join(d.Path, MetaFile), "reason", fault)
	}
	if err := d.write(func(*identity) {}); err != nil {
		logger.Warn("The directory's identity has no second copy; the next start tries again", "error", err)
	}
}
