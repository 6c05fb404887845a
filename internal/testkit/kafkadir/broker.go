package kafkadir

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// ClusterID is the id of every cluster.
const ClusterID = "4L6g3nShT-eMCtK--X86sw"

// Broker writes the files of one broker. It syncs nothing.
type Broker struct {
	T  testing.TB
	FS vfs.FS
	ID int
}

// Topic is what KRaft's log says about a topic.
type Topic struct {
	// Reader is the principal whom an ACL allows to read it, or "".
	Reader     string
	ID         model.TopicID
	Name       string
	Settings   map[string]string
	Partitions []Partition
}

// Partition is what KRaft's log says about a partition. The first of its ISR leads it.
type Partition struct {
	Replicas, ISR []int32
	LeaderEpoch   model.LeaderEpoch
}

// Write writes any file.
func (b Broker) Write(dir, name, content string) {
	b.T.Helper()
	path := filepath.Join(dir, name)
	require.NoError(b.T, b.FS.MkdirAll(filepath.Dir(path)))
	require.NoError(b.T, vfs.WriteFile(b.FS, path, []byte(content)))
}

func (b Broker) writeIdentity(dir string) {
	b.Write(dir, "meta.properties", fmt.Sprintf("#\ncluster.id=%s\nnode.id=%d\nversion=1\n", ClusterID, b.ID))
}

// WriteLogDir writes a log directory without partitions, as after a clean shutdown.
func (b Broker) WriteLogDir(dir string) {
	b.writeIdentity(dir)
	b.Write(dir, ".kafka_cleanshutdown", `{"version":0,"brokerEpoch":7}`)
	b.Write(dir, "recovery-point-offset-checkpoint", "0\n0\n")
	b.Write(dir, "cleaner-offset-checkpoint", "")
}

// WriteMetadata writes KRaft's log, with a metadata.version and the topics.
func (b Broker) WriteMetadata(dir string, topics ...Topic) {
	const topicRecord, partitionRecord, configRecord, featureRecord, aclRecord, topicResource = 2, 3, 4, 12, 18, 2
	log := record.NewBuilder(record.BuildOptions{LeaderEpoch: 1})
	add := func(kind byte, fields ...[]byte) {
		log.Append(0, nil, slices.Concat([]byte{1, kind, 0}, slices.Concat(fields...), []byte{0}))
	}
	text := func(s string) []byte { return kbin.AppendCompactString(nil, s) }
	list := func(ids []int32) []byte { return append(kbin.AppendCompactArrayLen(nil, len(ids)), encode(ids)...) }
	add(featureRecord, text("metadata.version"), encode(int16(21)))
	for _, t := range topics {
		add(topicRecord, text(t.Name), t.ID[:])
		if t.Reader != "" {
			const literal, read, allow = 3, 3, 3
			add(aclRecord, t.ID[:], []byte{topicResource}, text(t.Name), []byte{literal}, text(t.Reader), text("*"), []byte{read, allow})
		}
		for name, value := range t.Settings {
			add(configRecord, []byte{topicResource}, text(t.Name), text(name), text(value))
		}
		for i, p := range t.Partitions {
			add(partitionRecord, encode(int32(i), t.ID), list(p.Replicas), list(p.ISR), list(nil), list(nil), encode(p.ISR[0], p.LeaderEpoch, int32(0)))
		}
	}
	b.writeIdentity(dir)
	b.Write(dir, "__cluster_metadata-0/00000000000000000000.log", string(log.Build()))
}

// encode encodes values of fixed size.
func encode(values ...any) (b []byte) {
	for _, v := range values {
		var err error
		if b, err = binary.Append(b, binary.BigEndian, v); err != nil {
			panic(err)
		}
	}
	return b
}

// Tree describes everything below a directory, except for lock files: relative paths, checksums and times.
func Tree(t testing.TB, fs vfs.FS, dir string) (lines []string) {
	t.Helper()
	entries, err := fs.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name); {
		case e.IsDir:
			for _, line := range append([]string{""}, Tree(t, fs, path)...) {
				lines = append(lines, "/"+e.Name+cmp.Or(line, "/"))
			}
		case e.Name != ".lock":
			data, err := vfs.ReadFile(fs, path, 1<<20)
			require.NoError(t, err)
			lines = append(lines, fmt.Sprint("/", e.Name, " ", crc32.ChecksumIEEE(data), e.ModTime.UnixNano()))
		}
	}
	return lines
}
