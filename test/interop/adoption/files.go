package adoption

import (
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// checksums returns a line for each file and directory below root, but for Kafka's lock.
func checksums(c *harness.Check, root string) (lines []string) {
	c.NoError(filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() == ".lock" {
			return err
		}
		info, err := entry.Info()
		c.NoError(err)
		sum := crc32.NewIEEE()
		if !entry.IsDir() {
			file, err := os.Open(path)
			c.NoError(err)
			defer file.Close()
			_, err = io.Copy(sum, file)
			c.NoError(err)
		}
		lines = append(lines, fmt.Sprintf("%s %s %08x", path, info.Mode(), sum.Sum32()))
		return nil
	}))
	return lines
}

// storedRecords returns the records and markers of the longest replica that the stopped Kafka has of a partition.
func (a *adoption) storedRecords(c *harness.Check, topic string, partition int) (longest []*kgo.Record) {
	replicas, err := filepath.Glob(filepath.Join(a.Chronik.Dir, "*", "*", fmt.Sprint(topic, "-", partition)))
	c.NoError(err)
	for _, replica := range replicas {
		segments, err := filepath.Glob(filepath.Join(replica, "*.log"))
		c.NoError(err)
		var raw kmsg.FetchResponseTopicPartition
		for _, segment := range segments {
			raw.RecordBatches = append(raw.RecordBatches, c.ReadFile(segment)...)
		}
		read, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true}, &raw, kgo.DefaultDecompressor(), nil)
		c.NoError(read.Err)
		if len(read.Records) > len(longest) {
			longest = read.Records
		}
	}
	return longest
}

// missingMarkers counts the partitions of a topic with one producer, in which no replica of the stopped Kafka has the marker of an
// acknowledged commit.
func (a *adoption) missingMarkers(c *harness.Check, topic string, acknowledged func(number int) bool) (missing int) {
	for p := range workload.Partitions {
		records := a.storedRecords(c, topic, p)
		for i := len(records) - 1; i >= 0 && !records[i].Attrs.IsControl(); i-- {
			n, err := strconv.Atoi(strings.TrimSpace(string(records[i].Value)))
			if err == nil && acknowledged(n) {
				missing++
				break
			}
		}
	}
	return missing
}
