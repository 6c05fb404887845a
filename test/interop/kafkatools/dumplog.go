package kafkatools

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/chronik/chronik/test/interop/harness"
)

// dumpRecords is how many records the topic for dump-log gets, in segments of a
// mebibyte each, so that there are closed ones, with indexes and producer state.
const dumpRecords = 20_000

// seedDumpLog leaves the topics that RunDumpLog and RunRestart look for.
func seedDumpLog(s *harness.Suite) {
	s.Check("records in several segments, for dump-log", func(c *harness.Check) {
		topic := c.Topic("dump")
		c.CreateTopic(topic, "--config", "segment.bytes=1048576", "--config", "index.interval.bytes=1024")
		c.Kafka("producer-perf-test", "--topic", topic, "--num-records", fmt.Sprint(dumpRecords), "--record-size", "200", "--throughput",
			"-1",
			"--command-property", "acks=all", "--command-property", "batch.size=8192")
		c.Produce(topic, "h:v\tkey\tvalue\n", "--compression-codec", "zstd",
			"--reader-property", "parse.key=true", "--reader-property", "parse.headers=true")
		c.Consume(topic, "50", "--group", topic)
	})
}

// RunDumpLog checks the files of the stopped broker with Kafka's dump-log.
func RunDumpLog(s *harness.Suite) {
	s.Check("broker stops", func(c *harness.Check) { c.NoError(c.Broker.Stop()) })
	segments := func(c *harness.Check, suffix string) []string {
		files, err := filepath.Glob(filepath.Join(latestDump(c), "*"+suffix))
		c.NoError(err)
		if len(files) < 2 {
			c.Failf("%d files %s of topic interop-*-dump in %s, want 2 or more", len(files), suffix, c.Broker.DataDir)
		}
		return files
	}
	s.Check(".log: every batch valid, every record there", func(c *harness.Check) {
		out := c.DumpLog("--deep-iteration", "--files", strings.Join(segments(c, ".log"), ","))
		c.Lacks(out, `isvalid: false`, `^Found `, `Missing offset`, `Non-consecutive`)
		c.Equal("records", len(regexp.MustCompile(`(?m)^\| offset: \d+ `).FindAllString(out, -1)), dumpRecords+1)
		c.Matches(out, `^baseOffset: 0 lastOffset: .* baseSequence: 0 .* producerId: \d+ producerEpoch: 0 partitionLeaderEpoch: `+
			`\d+ .*isvalid: true$`)
	})
	s.Check(".log: keys, values and headers are printed", func(c *harness.Check) {
		files := segments(c, ".log")
		out := c.DumpLog("--print-data-log", "--files", files[len(files)-1])
		c.Matches(out, `compresscodec: zstd`, `^\| offset: 20000 .* keySize: 3 valueSize: 5 .*headerKeys: \[h\] key: key payload: value$`)
	})
	s.Check(".index and .timeindex: sane, and true of the log", func(c *harness.Check) {
		for _, suffix := range []string{".index", ".timeindex"} {
			files := strings.Join(segments(c, suffix), ",")
			sane := c.DumpLog("--index-sanity-check", "--files", files)
			c.Matches(sane, `passed sanity check`)
			out := c.DumpLog("--verify-index-only", "--files", files)
			c.Lacks(out, `Mismatches in`, `Found timestamp mismatch`, `Found out of order`, `Index .* corrupt`, `Exception`)
			entries := c.DumpLog("--files", segments(c, suffix)[0])
			c.Matches(entries, `^(timestamp: \d+ )?offset: \d{2,}`)
		}
	})
	s.Check(".snapshot: producer state", func(c *harness.Check) {
		out := c.DumpLog("--files", strings.Join(segments(c, ".snapshot"), ","))
		c.Matches(out, `^producerId: \d+ producerEpoch: 0 .*lastSequence: \d+ lastOffset: \d+`)
	})
	s.Check("__consumer_offsets: Kafka's own records", offsetsTopic)
	s.Check("leader-epoch-checkpoint: Kafka's own form", func(c *harness.Check) {
		c.Matches(c.ReadFile(filepath.Join(filepath.Dir(segments(c, ".log")[0]), "leader-epoch-checkpoint")), `\A0\n1\n\d+ 0\n\z`)
	})
}

// latestDump returns the directory of the newest topic that seedDumpLog created.
func latestDump(c *harness.Check) string {
	dirs, err := filepath.Glob(filepath.Join(c.Broker.DataDir, "interop-*-dump-0"))
	c.NoError(err)
	var latest string
	var at time.Time
	for _, dir := range dirs {
		info, err := os.Stat(dir)
		c.NoError(err)
		if info.ModTime().After(at) {
			latest, at = dir, info.ModTime()
		}
	}
	if latest == "" {
		c.Failf("no topic interop-*-dump in %s", c.Broker.DataDir)
	}
	return latest
}

// offsetsTopic decodes all of __consumer_offsets and looks for the group of seedDumpLog.
func offsetsTopic(c *harness.Check) {
	files, err := filepath.Glob(filepath.Join(c.Broker.DataDir, "__consumer_offsets-*", "*.log"))
	c.NoError(err)
	var filled []string
	for _, f := range files {
		info, err := os.Stat(f)
		c.NoError(err)
		if info.Size() > 0 {
			filled = append(filled, f)
		}
	}
	if filled == nil {
		c.Failf("no records in %d segments of __consumer_offsets", len(files))
	}
	out := c.DumpLog("--offsets-decoder", "--files", strings.Join(filled, ","))
	c.Lacks(out, `isvalid: false`)
	c.Matches(out,
		`key: \{"type":"1","data":\{"group":"interop-\w+-kafka-tools-dump","topic":"interop-\w+-kafka-tools-dump",`+
			`"partition":0\}\} payload: \{"version":"\d+","data":\{"offset":50,`,
		`key: \{"type":"2","data":\{"group":"interop-\w+-kafka-tools-dump"\}\} payload: `+
			`.*"protocolType":"consumer".*"protocol":"range".*"clientHost":"/127\.0\.0\.1".*"topics":\["interop-\w+-kafka-tools-dump"\]`,
		`"data":\{"group":"interop-\w+-kafka-tools-group"\}\} payload: <DELETE>`)
}

// RunRestart starts the stopped broker anew and compares what it serves.
func RunRestart(s *harness.Suite) {
	if !s.Broker.Owned() {
		s.Check("broker restarts", func(c *harness.Check) { c.Failf("needs a broker of its own") })
		return
	}
	var before string
	topics := "interop-.*"
	s.Check("broker restarts", func(c *harness.Check) {
		c.NoError(c.Broker.EnsureStarted(c.Ctx))
		before = c.Kafka("get-offsets", "--topic", topics)
		c.NoError(c.Broker.Stop())
		c.NoError(c.Broker.Start(c.Ctx))
	})
	s.Check("every partition ends where it did", func(c *harness.Check) {
		c.Matches(before, `dump:0:20001$`)
		c.Equal("offsets", c.Kafka("get-offsets", "--topic", topics), before)
	})
	s.Check("records and keys are as produced", func(c *harness.Check) {
		topic := regexp.MustCompile(`interop-\w+-kafka-tools-dump`).FindString(before)
		out := c.Kafka("console-consumer", "--topic", topic, "--partition", "0", "--offset", "20000", "--max-messages", "1",
			"--timeout-ms", "10000",
			"--formatter-property", "print.key=true", "--formatter-property", "print.headers=true")
		c.SameLines(out, "h:v\tkey\tvalue")
	})
	s.Check("a group goes on where it committed", func(c *harness.Check) {
		topic := regexp.MustCompile(`interop-\w+-kafka-tools-dump`).FindString(before)
		out := c.Kafka("console-consumer", "--topic", topic, "--group", topic, "--max-messages", "1", "--timeout-ms", "10000",
			"--formatter-property", "print.offset=true")
		c.Matches(out, `^Offset:50\t`)
	})
	s.Check("a topic's setting is kept", func(c *harness.Check) {
		topic := regexp.MustCompile(`interop-\w+-kafka-tools-dump`).FindString(before)
		c.Matches(c.Kafka("configs", "--describe", "--entity-type", "topics", "--entity-name", topic), `^  segment\.bytes=1048576 `)
	})
}
