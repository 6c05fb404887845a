package topic

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// analysis is the output of "chronik topic analyze". Bytes are those of keys, values and headers, uncompressed.
type analysis struct {
	Topic string `json:"topic"`
	tally
	RecordsPerSecond float64             `json:"records_per_second"` // between the oldest and the newest timestamp
	NullKeys         int64               `json:"null_keys"`
	Tombstones       int64               `json:"tombstones"`
	RecordBytesP50   int64               `json:"record_bytes_p50"`
	RecordBytesP99   int64               `json:"record_bytes_p99"`
	RecordBytesMax   int64               `json:"record_bytes_max"`
	Codecs           []string            `json:"codecs"`
	DistinctKeys     int64               `json:"distinct_keys"`
	KeysExact        bool                `json:"keys_exact"`
	TopKeys          []frequentKey       `json:"top_keys"`
	Partitions       []analyzedPartition `json:"partitions"`
}

type analyzedPartition struct {
	Partition int32 `json:"partition"`
	tally
}

// tally sums up some records. Its timestamps are in milliseconds, and 0 if no record has one.
type tally struct {
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`
	Oldest  int64 `json:"oldest_timestamp"`
	Newest  int64 `json:"newest_timestamp"`
	timed   int64 // the records that have a timestamp
}

func (t *tally) add(size, timestamp int64) {
	t.Records, t.Bytes = t.Records+1, t.Bytes+size
	if timestamp == -1 { // the record has none, as in message format 0
		return
	}
	if t.timed == 0 {
		t.Oldest, t.Newest = timestamp, timestamp
	}
	t.timed, t.Oldest, t.Newest = t.timed+1, min(t.Oldest, timestamp), max(t.Newest, timestamp)
}

// format returns one of the tally's timestamps for a table, or nil if there are none.
func (t tally) format(timestamp int64) any {
	if t.timed == 0 {
		return nil
	}
	return time.UnixMilli(timestamp).Format(time.RFC3339)
}

func analyzeCommand(env *cli.Env) *cobra.Command {
	var o readFlags
	cmd := &cobra.Command{
		Use: "analyze TOPIC", Short: "Count a topic's records, sizes and keys, and show skew between partitions",
		Long: `Read a topic, and print statistics about its records, sizes and keys. Sizes count keys, values and
headers, uncompressed. For a tiered topic, the command also reads the records in the object store.

With more than 16,384 distinct keys, the number of keys is an estimate that may be about 1% off. A
frequent key may then occur more often than shown.
` + offsetHelp,
		Example: "  chronik topic analyze orders\n  chronik topic analyze orders -o @-1h --format json",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: completeOneTopic(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			reader, ranges, err := o.open(cmd.Context(), env, args, true)
			if err != nil {
				return err
			}
			noteRemoteRead(cmd.Context(), env, args[0], ranges)
			a := newAnalyzer(args[0], ranges)
			progress := env.Progress("analyzing", scan.Offsets(ranges))
			err = reader.Read(cmd.Context(), ranges, scan.Visitor{Record: a.observe, Step: func(s scan.Step) error {
				noteDeleted(env, s)
				progress.Add(s.To - s.From)
				return nil
			}})
			progress.Done()
			if err != nil {
				return err
			}
			found := a.result()
			return env.Print(found, found.page)
		},
	}
	o.addFlags(cmd, scan.MiBPerSecond)
	o.addOffsetFlag(cmd)
	return cmd
}

// analyzer sums up any number of records in bounded memory.
type analyzer struct {
	analysis
	indexes map[int32]int // position in Partitions, by partition number
	sizes   *hdrhistogram.Histogram
	keys    keyCounter
}

func newAnalyzer(topic string, ranges []scan.Range) *analyzer {
	a := &analyzer{
		Topic: topic, Codecs: []string{}, indexes: map[int32]int{}, sizes: hdrhistogram.New(1, math.MaxInt32, 3),
	}
	for i, r := range ranges {
		a.indexes[r.Partition] = i
		a.Partitions = append(a.Partitions, analyzedPartition{Partition: r.Partition})
	}
	return a
}

func (a *analyzer) observe(_ *kgo.FetchPartition, r *kgo.Record) error {
	size := int64(len(r.Key) + len(r.Value))
	for _, h := range r.Headers {
		size += int64(len(h.Key) + len(h.Value))
	}
	a.add(size, r.Timestamp.UnixMilli())
	a.Partitions[a.indexes[r.Partition]].add(size, r.Timestamp.UnixMilli())
	a.RecordBytesMax = max(a.RecordBytesMax, size)
	if r.Key == nil {
		a.NullKeys++
	} else {
		a.keys.add(r.Key)
	}
	if r.Value == nil {
		a.Tombstones++
	}
	if codec := record.Codec(r.Attrs.CompressionType()).String(); !slices.Contains(a.Codecs, codec) {
		a.Codecs = append(a.Codecs, codec)
	}
	return a.sizes.RecordValue(size)
}

func (a *analyzer) result() analysis {
	if span := a.Newest - a.Oldest; span > 0 {
		a.RecordsPerSecond = 1000 * float64(a.timed-1) / float64(span)
	}
	a.RecordBytesP50 = min(a.sizes.ValueAtQuantile(50), a.RecordBytesMax)
	a.RecordBytesP99 = min(a.sizes.ValueAtQuantile(99), a.RecordBytesMax)
	a.DistinctKeys, a.KeysExact, a.TopKeys = a.keys.distinct(), !a.keys.overflowed, a.keys.top()
	slices.Sort(a.Codecs)
	return a.analysis
}

func (a analysis) page(p *cli.Page) {
	about, records := "", "records"
	if !a.KeysExact {
		about, records = "about ", "at-least"
	}
	p.Field("Topic", a.Topic)
	p.Field("Records", fmt.Sprintf("%d, %.1f a second", a.Records, a.RecordsPerSecond))
	p.Field("Bytes", printable.Bytes(a.Bytes))
	p.Field("Record bytes", fmt.Sprintf("p50 %d, p99 %d, max %d", a.RecordBytesP50, a.RecordBytesP99, a.RecordBytesMax))
	p.Field("Keys", fmt.Sprintf("%s%d distinct, %d null", about, a.DistinctKeys, a.NullKeys))
	p.Field("Tombstones", a.Tombstones)
	p.Field("Compression", a.Codecs)
	rows := p.Table("partition", "records", "share", "bytes", "oldest", "newest")
	for _, one := range a.Partitions {
		if one.Records == 0 {
			rows.Row(one.Partition, 0, "0.0%", printable.Bytes(0), nil, nil)
			continue
		}
		rows.Row(one.Partition, one.Records, fmt.Sprintf("%.1f%%", 100*float64(one.Records)/float64(a.Records)),
			printable.Bytes(one.Bytes), one.format(one.Oldest), one.format(one.Newest))
	}
	if len(a.TopKeys) > 0 {
		rows = p.Table("frequent-key", records)
		for _, k := range a.TopKeys {
			rows.Row(k.raw, k.Records)
		}
	}
}
