package comparison

import (
	"time"

	"github.com/chronik/chronik/internal/bench/report"
)

// Shape is one kind of load. Records are produced with acks=all, to topics with a replica on
// each node, by a client with its defaults.
type Shape struct {
	Name        string
	Short       string // what Choose calls it
	Reads       bool   // what an earlier shape has written to the topic, from its start
	Topic       string
	Partitions  int
	RecordBytes int
	// Callers is how many wait for each of their records; 0: records are handed over as
	// fast as they are taken.
	Callers int
	// Transactions is how many records each has; 0: there are none. Producers write one after
	// the other, each for itself.
	Transactions int
	Producers    int
	// InFlight is how many records each of Producers has under way without transactions.
	InFlight int
	// EndToEnd is how many records are sent a second, each until a consumer has it; 0: only
	// their acknowledgement is measured. Consumers of transactions use read_committed.
	EndToEnd float64
	WarmUp   time.Duration
	Length   time.Duration // at most, of the measured time
	Verify   bool          // everything that was acknowledged is read back
	// Paired shapes load two single nodes by turns, in place of the cluster. The one with TLS alone
	// is the other's base. CommandConfig is that of the node whose turn it is.
	Paired        bool
	CommandConfig string
	// Groups are flags for the load of chronik-bench groups that Short names. They say all about such
	// a shape; its WarmUp and Length only tell how long it takes.
	Groups string

	lines []line
	base  string // Short of an earlier shape that lines compare this one with
}

// stage is the nodes that a shape loads.
type stage int

const (
	onCluster stage = iota
	onPair
	onGroupNodes
)

func (s *Shape) stage() stage {
	switch {
	case s.Paired:
		return onPair
	case s.Groups != "":
		return onGroupNodes
	default:
		return onCluster
	}
}

// least is how long it takes at the least. What there is to read may be read soon.
func (s *Shape) least() time.Duration {
	if s.Reads {
		return s.WarmUp
	}
	return s.WarmUp + s.Length
}

// Length of the shapes' times by default.
const (
	UsualWarmUp = 3 * time.Second
	UsualLength = 10 * time.Second
	// readWarmUpShare is of the time that was written in: what there is to read is read soon.
	readWarmUpShare = 20
)

// Shapes is the table of what is measured, with goals for chronik.
func Shapes(warmUp, length time.Duration) []Shape {
	all := []Shape{
		{
			Name: "128 callers, each waits for its record of 256 B, 3 partitions", Short: "callers", Topic: "callers", Partitions: 3, RecordBytes: 256, Callers: 128,
			lines: []line{
				{what: "128 callers, 256 B, 3 partitions: acknowledged", unit: "records/s", better: report.More, of: rate,
					goals: []report.Goal{{Name: "required", Of: report.Value, Limit: 40_000}, {Name: "goal", Of: report.Ratio, Limit: 30}}},
				{what: "128 callers, 256 B, 3 partitions: p99", unit: "ms", better: report.Less, of: p99,
					goals: []report.Goal{{Name: "required", Of: report.Value, Limit: 100}}},
			},
		},
		{
			Name: "one caller, 1 KiB", Short: "one", Topic: "caller", Partitions: 1, RecordBytes: 1024, Callers: 1,
			lines: []line{
				{what: "one caller, 1 KiB: p50", unit: "ms", better: report.Less, of: p50, goals: []report.Goal{{Of: report.Ratio, Limit: 0.4}}},
				{what: "one caller, 1 KiB: p99", unit: "ms", better: report.Less, of: p99, goals: []report.Goal{{Of: report.Value, Limit: 3}}},
			},
		},
		{
			Name: "100 B, as fast as it goes, 6 partitions", Short: "small", Topic: "small", Partitions: 6, RecordBytes: 100,
			lines: []line{
				{what: "100 B, as fast as it goes, 6 partitions", unit: "records/s", better: report.More, of: rate, bounded: true,
					goals: []report.Goal{{Of: report.Ratio, Limit: 3}}},
			},
		},
		{
			Name: "1 KiB, as fast as it goes, 12 partitions", Short: "large", Topic: "large", Partitions: 12, RecordBytes: 1024,
			lines: []line{
				{what: "1 KiB, as fast as it goes, 12 partitions", unit: "records/s", better: report.More, of: rate, bounded: true,
					goals: []report.Goal{{Of: report.Ratio, Limit: 3}}},
				{what: "1 KiB, as fast as it goes: servers' processor time", unit: "s/GB", better: report.Less, of: processorPerGB,
					goals: []report.Goal{{Of: report.Ratio, Limit: 0.2}}},
				{what: "1 KiB, as fast as it goes: memory of a node", unit: "MB", better: report.Less, of: residentMB, goals: []report.Goal{{Of: report.Value, Limit: 150}}},
			},
		},
		{
			Name: "read 1 KiB, hot, 12 partitions", Short: "read", Reads: true, Topic: "large", Partitions: 12, RecordBytes: 1024,
			lines: []line{
				{what: "read 1 KiB, hot, 12 partitions", unit: "records/s", better: report.More, of: rate, goals: []report.Goal{{Of: report.Ratio, Limit: 2}}},
			},
		},
		{
			Name: "transactions of one record of 100 B, one producer", Short: "transaction", Topic: "transaction", Partitions: 1, RecordBytes: 100, Producers: 1, Transactions: 1,
			lines: []line{
				{what: "one producer, a record each: transactions", unit: "a second", better: report.More, of: rate, goals: []report.Goal{{Of: report.Value, Limit: 250}}},
				{what: "one producer, a record each: p50 of a transaction", unit: "ms", better: report.Less, of: p50, goals: []report.Goal{{Of: report.Value, Limit: 4}}},
			},
		},
		{
			Name: "transactions of one record of 100 B, 32 producers, 1 partition", Short: "transactions", Topic: "transactions", Partitions: 1, RecordBytes: 100, Producers: 32, Transactions: 1,
			lines: []line{
				{what: "32 producers, a record each, 1 partition: transactions", unit: "a second", better: report.More, of: rate, goals: []report.Goal{{Of: report.Value, Limit: 2500}}},
				{what: "32 producers, a record each, 1 partition: p99 of a transaction", unit: "ms", better: report.Less, of: p99, goals: []report.Goal{{Of: report.Value, Limit: 30}}},
				{what: "32 producers, a record each, 1 partition: servers' processor time", unit: "ms a transaction", better: report.Less, of: processorPerRecord,
					goals: []report.Goal{{Of: report.Ratio, Limit: 0.2}}},
			},
		},
		{
			Name: "transactions of one record of 100 B, 32 producers, 6 partitions", Short: "spread", Topic: "spread", Partitions: 6, RecordBytes: 100, Producers: 32, Transactions: 1,
			lines: []line{
				{what: "32 producers, a record each, 6 partitions: transactions", unit: "a second", better: report.More, of: rate, goals: []report.Goal{{Of: report.Value, Limit: 2500}}},
				{what: "32 producers, a record each, 6 partitions: p99 of a transaction", unit: "ms", better: report.Less, of: p99, goals: []report.Goal{{Of: report.Value, Limit: 30}}},
			},
		},
		{
			Name: "100 records of 1 KiB at a time without transactions, 32 producers, 6 partitions", Short: "plain", Topic: "plain", Partitions: 6, RecordBytes: 1024, Producers: 32, InFlight: 100,
			lines: []line{
				{what: "32 producers, 100 records of 1 KiB at a time, no transactions", unit: "records/s", better: report.More, of: rate},
			},
		},
		{
			Name: "transactions of 100 records of 1 KiB, 32 producers, 6 partitions", Short: "hundreds", Topic: "hundreds", Partitions: 6, RecordBytes: 1024, Producers: 32, Transactions: 100,
			base: "plain",
			lines: []line{
				{what: "32 producers, transactions of 100 records of 1 KiB", unit: "records/s", better: report.More, of: rate, goals: []report.Goal{{Of: report.Ratio, Limit: 2}}},
				{what: "32 producers, transactions of 100 records: share of the rate without", unit: "%", better: report.More, of: shareOfBase,
					goals: []report.Goal{{Of: report.Value, Limit: 90}}},
			},
		},
		{
			Name: "10 transactions a second, until read_committed has them", Short: "committed", Topic: "committed", Partitions: 1, RecordBytes: 100, Producers: 1, Transactions: 1, EndToEnd: 10,
			lines: []line{
				{what: "transactions, from the record until read_committed has it: p50", unit: "ms", better: report.Less, of: p50EndToEnd, goals: []report.Goal{{Of: report.Ratio, Limit: 0.33}}},
			},
		},
	}
	all = append(all, securedShapes()...)
	for i := range all {
		s := &all[i]
		s.WarmUp, s.Length, s.Verify = warmUp, length, !s.Reads
		if s.Reads {
			s.WarmUp = min(warmUp, length/readWarmUpShare)
		}
	}
	return append(all, groupShapes(warmUp, length)...)
}
