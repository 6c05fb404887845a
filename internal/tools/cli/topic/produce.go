package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/refusal"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/tools/cli"
)

const (
	// metadataMinAge replaces kgo's default of 5 s between metadata refreshes, so that a new leader is found quickly.
	metadataMinAge = 50 * time.Millisecond
	// bufferedBytesMax bounds the records that wait to be sent, in addition to one batch.
	bufferedBytesMax = 32 << 20
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// produceFlags holds the flags of "chronik topic produce".
type produceFlags struct {
	layout, key, compression, encoding string
	headers                            []string
	partition                          int32
	json, keepPartitions, tombstone    bool
	keys, values                       encoder
	text                               *plaintext.Reader // nil if the input is not read as text
}

type produced struct {
	Topic   string `json:"topic"`
	Records int64  `json:"records"`
}

func produceCommand(env *cli.Env) *cobra.Command {
	o := produceFlags{keys: encoder{isKey: true}}
	cmd := &cobra.Command{
		Use: "produce TOPIC", Short: "Produce records from standard input",
		Long: `Produce each line of standard input as a record, with acks=all and idempotence. Keys are
partitioned as by the Java producer. The topic must exist.

-f sets the layout of each record in the input, with the placeholders of rpk and kcl. For example,
-f '%k %v\n' reads a key, a space and a value from each line.
  %k  %v                 the key, the value
  %K  %V                 the length of the key, of the value
  %p  %d                 the partition, the timestamp in milliseconds
  %H                     the number of headers
  %h{%k=%v }             each header, in the layout between the braces
  %v{hex}  %v{base64}    a value in hex, or in base64
  %v{json}               one JSON value
With -f %v, the whole input is one record. An empty key is sent as a null key.

--json reads the records that "chronik topic consume --format json" writes, or a JSON array of such
records. That includes timestamps, headers and nulls. A key or value may be any JSON. A timestamp of
ten digits is read as seconds.

--schema and --key-schema encode JSON input as Avro, Protobuf or JSON Schema, as Confluent's
serializers do. One value may then span several lines, unless you give -f or -Z. If you add --json,
a null value is a tombstone, and a record from "consume --decode" keeps its schema version and its
Protobuf message type.

The input is read as text in UTF-8, or in UTF-16 if it begins with that byte order mark. The mark, the
CR of CRLF and empty last lines are dropped. The command stops at a line that is not text. To keep the
exact bytes, use --encoding binary, -f %v, or a layout with lengths.`,
		Example: `  echo paid | chronik topic produce orders -k customer-42 -H source=web
  printf 'a 1\nb 2\n' | chronik topic produce orders -f '%k %v\n'
  echo '{"key": "a", "value": null}' | chronik topic produce orders --json
  echo '{"customer": "Zoë", "net": 100}' | chronik topic produce payments --schema payments-value`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: completeOneTopic(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(o.keys.check(cmd), o.values.check(cmd)); err != nil {
				return err
			}
			if o.keys.schema+o.values.schema == "" && cmd.Flags().Changed("schema-registry") {
				return cli.Usagef("--schema-registry needs --schema or --key-schema")
			}
			if o.values.schema != "" && !cmd.Flags().Changed("layout") && !o.tombstone {
				o.layout = "%v{json}"
			}
			return o.run(cmd.Context(), env, args[0])
		},
	}
	f := cmd.Flags()
	f.StringVarP(&o.layout, "layout", "f", `%v\n`, "`layout` of each record in the input")
	f.BoolVar(&o.json, "json", false, "the input is records in JSON")
	f.StringVar(&o.encoding, "encoding", autoEncoding, "`encoding` of the input: auto (UTF-8, or UTF-16 with a byte order mark), windows-1252 or binary")
	f.BoolVar(&o.keepPartitions, "keep-partitions", false, "with --json, write each record to the partition that it names")
	f.StringVarP(&o.key, "key", "k", "", "the `key` of records that have none")
	f.StringArrayVarP(&o.headers, "header", "H", nil, "a header for all records, as `name=value`; may be repeated")
	f.Int32VarP(&o.partition, "partition", "p", -1, "produce to this partition `number`; -1 partitions by key")
	f.BoolVarP(&o.tombstone, "tombstone", "Z", false, "write empty values as null, which deletes a key of a compacted topic")
	f.StringVarP(&o.compression, "compression", "z", "none", "`codec`: none, gzip, snappy, lz4 or zstd")
	o.values.addFlags(cmd, env)
	o.keys.addFlags(cmd, env)
	env.AddRegistryFlag(f)
	cli.CompleteFlag(cmd, "encoding", cli.Words(autoEncoding, windows1252, binary))
	cli.CompleteFlag(cmd, "compression", cli.Words(slices.Sorted(maps.Keys(codecs))...))
	cmd.MarkFlagsMutuallyExclusive("layout", "json")
	cmd.MarkFlagsMutuallyExclusive("partition", "keep-partitions")
	return cmd
}

func (o *produceFlags) run(ctx context.Context, env *cli.Env, topic string) error {
	read, err := o.source(env)
	if err != nil {
		return err
	}
	c, topics, err := find(ctx, env, topic)
	if err != nil {
		return err
	}
	for _, e := range []*encoder{&o.keys, &o.values} {
		if err := e.load(ctx, env, topic); err != nil {
			return err
		}
	}
	refusals := new(refusal.Watcher)
	producer, err := o.producer(ctx, env, c, topic, refusals)
	if err != nil {
		return err
	}
	defer producer.Close()
	progress := env.Progress("producing", 0)
	if cli.IsTerminal(env.In) {
		progress.Done()
		env.Notef("Type records; Ctrl+D ends.")
	}
	d := delivery{timeout: env.Timeout(), progress: progress, refusals: refusals}
	count, err := d.run(ctx, producer, func(r *kgo.Record) error {
		if err := read(r); errors.Is(err, errNotJSON) {
			return o.inLine(err)
		} else if err != nil {
			return explainEncoding(err)
		}
		if err := o.applyFlags(r, topics[topic]); err != nil {
			return err
		}
		return o.inLine(cmp.Or(o.keys.encode(ctx, r), o.values.encode(ctx, r)))
	})
	progress.Done()
	if err != nil {
		return fmt.Errorf("produce to %s (%d acknowledged): %w", topic, count, err)
	}
	return env.Print(produced{topic, count}, func(p *cli.Page) { p.Table("topic", "records").Row(topic, count) })
}

// inLine adds the line in which the last record has ended to an error, if there is a schema.
func (o *produceFlags) inLine(err error) error {
	if err == nil || o.text == nil || o.keys.schema+o.values.schema == "" {
		return err
	}
	return fmt.Errorf("line %d: %w", o.text.Line(), err)
}

// source validates the flags, and returns the parser for the input.
func (o *produceFlags) source(env *cli.Env) (source, error) {
	in := inputOptions{
		encoding: strings.ToLower(o.encoding), tombstones: o.tombstone,
		keys: &o.keys, values: &o.values,
		skipsBlanks: sync.OnceFunc(func() {
			env.Notef("Empty lines are skipped. If they are tombstones, as consume prints them, give -Z, or use --json.")
		}),
		opened:    func(r *plaintext.Reader) { o.text = r },
		inSeconds: sync.OnceFunc(func() { env.Notef("Timestamps of ten digits are taken as seconds.") }),
		inQuotes:  sync.OnceFunc(func() { env.Notef("A layout is not CSV: quotes are kept, and do not hide a separator; see --json.") }),
	}
	switch _, known := codecs[o.compression]; {
	case !known:
		return nil, cli.Usagef("-z is %q; write none, gzip, snappy, lz4 or zstd", o.compression)
	case slices.ContainsFunc(o.headers, func(h string) bool { return !strings.Contains(h, "=") }):
		return nil, cli.Usagef("-H takes name=value; write -H source=web where rpk has -H source:web")
	case !slices.Contains([]string{autoEncoding, windows1252, binary}, in.encoding):
		return nil, cli.Usagef("--encoding is %q; write auto, windows-1252 or binary", o.encoding)
	case o.json && in.encoding == binary:
		return nil, cli.Usagef(`JSON is text: write binary data in base64, with "value_encoding": "base64"`)
	case o.json:
		return in.jsonSource(env.In), nil
	case o.keepPartitions:
		return nil, cli.Usagef("--keep-partitions needs --json; a layout has %%p")
	}
	return in.layoutSource(env.In, o.layout)
}

// choosesPartitions reports whether the flags or the input name the partitions, instead of the partitioner.
func (o *produceFlags) choosesPartitions() bool {
	return o.partition != -1 || o.keepPartitions || strings.Contains(strings.ReplaceAll(o.layout, "%%", ""), "%p")
}

// applyFlags applies the key, headers, partition and tombstone flags to a record of the input.
func (o *produceFlags) applyFlags(r *kgo.Record, t kadm.TopicDetail) error {
	r.Topic = t.Topic
	if r.Key == nil && o.key != "" {
		r.Key = []byte(o.key)
	}
	if len(r.Value) == 0 && o.tombstone {
		r.Value = nil
	}
	for _, header := range o.headers {
		name, value, _ := strings.Cut(header, "=")
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	if o.partition != -1 {
		r.Partition = o.partition
	}
	if _, ok := t.Partitions[r.Partition]; !ok && o.choosesPartitions() {
		return fmt.Errorf("the topic has no partition %d; it has 0 to %d", r.Partition, len(t.Partitions)-1)
	}
	return nil
}

// producer creates a producer whose batch size limit is the topic's max.message.bytes.
func (o *produceFlags) producer(ctx context.Context, env *cli.Env, c *client.Cluster, topic string, w *refusal.Watcher) (*kgo.Client, error) {
	options, err := env.Options()
	if err != nil {
		return nil, err
	}
	batchBytes := min(c.BatchBytesMax(ctx, topic), inputBytesMax)
	opts := append(w.Watch(options).Kafka(), kgo.ProducerBatchCompression(codecs[o.compression]), kgo.MetadataMinAge(metadataMinAge),
		kgo.ProducerBatchMaxBytes(int32(batchBytes)), kgo.MaxBufferedBytes(bufferedBytesMax+batchBytes))
	if o.choosesPartitions() {
		opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	return kgo.NewClient(opts...)
}
