package bench

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/internal/tools/bench/requirement"
)

// Flags are the flags that describe a benchmark.
type Flags struct {
	Report string // the file for an HTML report; empty for none

	set     *pflag.FlagSet
	cluster client.Flags
	options Options
	format  string

	mode, payload, keys, require string
}

// Add adds the flags to a set, in the order that --help shows them in.
func (f *Flags) Add(set *pflag.FlagSet) {
	f.set = set
	set.SortFlags = false
	o, p := &f.options, &f.options.Plan

	f.cluster.Add(set)
	set.StringVar(&o.Topic, "topic", "chronik-bench", "`name` of the topic; created if it does not exist")
	set.IntVar(&o.Partitions, "partitions", 0, "`number` of a new topic's partitions (0: the cluster's default)")
	set.IntVar(&o.Replication, "replication-factor", 0, "`number` of a new topic's replicas (0: the cluster's default)")
	set.StringArrayVar(&o.TopicConfig, "topic-config", nil, "`name=value` of a new topic's setting; may be repeated")
	set.BoolVar(&o.Delete, "delete-topic", false, "delete the topic afterwards, if this run has created it")

	set.StringVar(&f.mode, "mode", string(load.Produce),
		"`mode`: produce, consume, end-to-end, mixed (produce and consume) or catch-up (mixed, until the backlog is read)")
	set.Var(NewSeconds(&p.Duration, 30*time.Second), "duration",
		"`time` to measure, such as 30, 30s or 2m; consume and catch-up end early when all records are read")
	set.Var(NewSeconds(&p.WarmUp, 3*time.Second), "warm-up", "`time` to run before measuring (consume: 0s unless given)")
	set.Int64Var(&p.Records, "records", 0, "`number` of records after which producing ends early, the warm-up included (0: no limit)")
	set.IntVar(&p.Concurrency, "concurrency", 128, "`number` of synchronous senders, which wait for each acknowledgement")
	set.BoolVar(&p.Async, "async", false, "send at full speed, without waiting for acknowledgements")
	set.IntVar(&p.Clients, "clients", 1, "`number` of clients, each with its own connections; the senders share them")
	set.IntVar(&p.Consumers, "consumers", 1, "`number` of consumers beside the producers; each reads the whole topic")
	set.IntVar(&p.Buffered, "buffered", 10_000, "with --async: maximum `records` in flight per client")
	set.Float64Var(&p.Rate, "rate", 0, "total `records` per second to produce on a fixed schedule, or to consume (0: unlimited)")

	set.IntVar(&p.Shape.Size, "message-size", 256, "`bytes` of a value")
	set.StringVar(&f.payload, "payload", string(payload.Random), "`pattern` that values are filled with: random, zeros, text or json")
	set.Float64Var(&p.Shape.Compressibility, "compressibility", 0.5, "with --payload text: `share` of words that repeat, 0 to 1")
	set.StringVar(&f.keys, "keys", "none", "`keys` of records: none, sequential or random:N for N different ones")
	set.StringVar(&p.Compression, "compression", "none", "`codec`: none, gzip, snappy, lz4 or zstd")

	set.IntVar(&p.Acks, "acks", -1, "`acks` to wait for: -1 the ISR, 1 the leader, 0 none")
	set.BoolVar(&p.Idempotent, "idempotent", false, "use the idempotent producer, so that retries cause no duplicates")
	set.BoolVar(&p.Transactional, "transactional", false, "write in transactions, one after the other for each client")
	set.IntVar(&p.TransactionRecords, "transaction-records", 100, "with --transactional: `records` of each transaction")
	set.DurationVar(&p.Linger, "linger", 0, "`time` that a client waits for more records to send together")
	set.IntVar(&p.BatchBytes, "batch-size", 0, "maximum `bytes` of a batch, before compression (0: the client's default)")
	set.IntVar(&p.InFlight, "max-in-flight", 5, "maximum `requests` in flight per broker; the client decides with --idempotent")
	set.StringVar(&p.Partitioner, "partitioner", "sticky", "`way` to spread records without keys: sticky or round-robin; keys are hashed")
	set.DurationVar(&p.DeliveryTimeout, "delivery-timeout", 30*time.Second,
		"`time` after which a record that is not acknowledged is an error")

	set.BoolVar(&p.CountBatches, "count-batches", false, "also report the records in a batch and in a request")
	set.BoolVar(&o.Verify, "verify", false, "read everything back afterwards, and count what is missing, duplicated or damaged")
	set.StringVar(&f.require, "require", "", "`conditions` that decide the exit code, such as \"throughput>=40000,p99<=100ms,errors=0\"")
	set.StringVar(&f.format, "format", string(output.Table), "`format` of the result: table, json or csv")
	set.StringVar(&f.Report, "report", "", "`file` for a self-contained HTML report with plots")
	set.StringVar(&o.Name, "name", "", "`name` of the result (default: its mode)")
	units.Accept(set)
}

// Parse validates the flags and converts them to options.
func (f *Flags) Parse() (Options, output.Format, error) {
	o := f.options
	format, err := output.ParseFormat(f.format)
	if err != nil {
		return o, "", fmt.Errorf("--format: %w", err)
	}
	if o.Plan.Shape.Pattern, err = payload.ParsePattern(f.payload); err != nil {
		return o, "", fmt.Errorf("--payload: %w", err)
	}
	if o.Plan.Keys, err = payload.ParseKeys(f.keys); err != nil {
		return o, "", fmt.Errorf("--keys: %w", err)
	}
	if f.require != "" {
		if o.Required, err = requirement.Parse(f.require); err != nil {
			return o, "", err
		}
	}
	if err := CheckFile("report", f.Report); err != nil {
		return o, "", err
	}
	if o.Options, err = f.cluster.Options(); err != nil {
		return o, "", err
	}
	o.ID = "chronik-bench"
	o.Plan.Mode = load.Mode(f.mode)
	if o.Plan.Mode == load.Consume && !f.set.Changed("warm-up") {
		o.Plan.WarmUp = 0
	}
	if o.Name == "" {
		o.Name = f.mode
	}
	o.Settings = SettingsOf(f.set, o.Servers)
	o.Settings["warm-up"], o.Settings["name"] = o.Plan.WarmUp.String(), o.Name
	return o, format, o.Check()
}

// SettingsOf returns the effective values of all flags, to be recorded in a result.
func SettingsOf(set *pflag.FlagSet, servers []string) map[string]string {
	settings := map[string]string{}
	set.VisitAll(func(flag *pflag.Flag) {
		if flag.Name != "help" {
			settings[flag.Name] = flag.Value.String()
		}
	})
	settings["bootstrap-servers"] = strings.Join(servers, ",")
	return settings
}

// CheckFile checks that an output file can be written, so that a long measurement does not fail at its end.
func CheckFile(flag, path string) error {
	if path == "" {
		return nil
	}
	if err := output.CheckFile(path); err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	return nil
}

// Seconds is a duration that may be given as a bare number.
type Seconds time.Duration

// NewSeconds sets a duration to its default, and returns it as the value of a flag.
func NewSeconds(to *time.Duration, value time.Duration) *Seconds {
	*to = value
	return (*Seconds)(to)
}

// Duration returns the value.
func (s *Seconds) Duration() time.Duration { return time.Duration(*s) }

func (s *Seconds) String() string { return time.Duration(*s).String() }

// Type implements pflag.Value.
func (s *Seconds) Type() string { return "time" }

// Set implements pflag.Value.
func (s *Seconds) Set(text string) error {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	d, err := units.ParseDuration(text)
	if err != nil {
		return fmt.Errorf("%q is no time: give seconds, such as 30, or a unit, such as 30s or 2m", text)
	}
	*s = Seconds(d)
	return nil
}
