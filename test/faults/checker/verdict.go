package checker

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/test/faults/history"
)

// Kind is a promise that was broken.
type Kind string

const (
	// Lost was acknowledged and is not in the log, which goes on beyond it.
	Lost Kind = "lost"
	// Unseen was acknowledged, and the log ends before it.
	Unseen Kind = "unseen"
	// Unread is a part of the log that the last reader was promised and could not get.
	Unread Kind = "unread"
	// Duplicated is one value at two offsets: every producer is idempotent, and sends a
	// value once.
	Duplicated Kind = "duplicated"
	// Inconsistent is an offset with two values: in two reads, or in a read and an
	// acknowledgement.
	Inconsistent Kind = "inconsistent offset"
	// Moved was acknowledged at one offset and read at another.
	Moved Kind = "moved"
	// Phantom was read and is not in the log: it was read above the high watermark.
	Phantom Kind = "read above the high watermark"
	// Invented was read and never sent, or sent to another partition.
	Invented Kind = "invented"
	// Reordered is a producer's values in another order than they were sent in.
	Reordered Kind = "reordered"
	// Backwards is a reader whose offsets went back.
	Backwards Kind = "offsets going back"
	// Skipped is a reader that was led past offsets.
	Skipped Kind = "skipped"
	// CommitBackwards is a committed offset of the group that went back.
	CommitBackwards Kind = "committed offset going back"
	// CommitSkipped is a committed offset beyond what members of the group have got.
	CommitSkipped Kind = "committed past unread records"
	// Stuck was neither acknowledged nor given up long after the last fault.
	Stuck Kind = "stuck"

	// AbortedRead was read under read_committed, and its transaction is aborted.
	AbortedRead Kind = "aborted and read"
	// Torn is a transaction of which a part is there.
	Torn Kind = "torn transaction"
	// NotCopied is a committed record that the job which copies has left out.
	NotCopied Kind = "not copied"
	// CopiedTwice has more than one copy that is committed.
	CopiedTwice Kind = "copied twice"
	// CopiedInvented was copied, and is not in the log that it was copied from.
	CopiedInvented Kind = "copied and not there"
	// CopyReordered is a copy in another order than what it is of.
	CopyReordered Kind = "copied in another order"
	// CopyUncommitted is a copy that is committed, and the offset with it is not.
	CopyUncommitted Kind = "copied without its offset"

	// Behind is a group that has not got to the end of its topic long after the last fault.
	Behind Kind = "group stays behind"
	// NotDelivered is a record that the share group never got, or not again after its release.
	NotDelivered Kind = "not delivered"
	// Redelivered came to the share group again after its acknowledgement was confirmed.
	Redelivered Kind = "delivered after its acknowledgement"
	// Miscounted is a result of the Streams application that is wrong, missing or one too many.
	Miscounted Kind = "miscounted"
)

// Kinds lists every promise.
func Kinds() []Kind {
	return []Kind{Lost, Unseen, Unread, Duplicated, Inconsistent, Moved, Phantom, Invented, Reordered,
		Backwards, Skipped, CommitBackwards, CommitSkipped, Stuck,
		AbortedRead, Torn, NotCopied, CopiedTwice, CopiedInvented, CopyReordered, CopyUncommitted,
		Behind, NotDelivered, Redelivered, Miscounted}
}

// Anomaly is one broken promise.
type Anomaly struct {
	Kind      Kind
	Topic     string // empty for the one that knows no transactions
	Partition int32
	Offset    int64 // history.NoOffset where there is none
	What      string
}

// String is a line.
func (a Anomaly) String() string {
	at := strings.TrimSpace(fmt.Sprintf("%s partition %d", a.Topic, a.Partition))
	if a.Offset != history.NoOffset {
		at += fmt.Sprintf(", offset %d", a.Offset)
	}
	return fmt.Sprintf("%s: %s: %s", a.Kind, at, a.What)
}

// Verdict is what a history comes to.
type Verdict struct {
	// Sent, Acked and Unknown count records that producers sent, and what they know of them.
	Sent, Acked, Unknown int
	// Read counts records that consumers got while the faults struck, each as often as it
	// was got; Final those of the last reader.
	Read, Final int
	// Commits counts the acknowledged ones.
	Commits int
	// Transactions count those that ended, by what their producers know of them; Copied the
	// records that a transaction has copied.
	Transactions map[history.Outcome]int
	Copied       int
	// Guest is the run's group of a newer kind. Handled counts the records that it has committed, had
	// confirmed, or counted. CaughtUp is how long it was waited for in the end.
	Guest    history.Group
	Handled  int
	CaughtUp time.Duration
	// Troubles are the errors that consumers were told, by how often.
	Troubles map[string]int
	// Stall is the longest time in which nobody was acknowledged anything in some partition.
	Stall time.Duration

	// Anomalies are those found, of each kind at most anomaliesMax; Found counts all.
	Anomalies []Anomaly
	Found     map[Kind]int
}

// anomaliesMax is of one kind; a cluster that loses one record often loses thousands.
const anomaliesMax = 20

func (v *Verdict) add(kind Kind, partition int32, offset int64, format string, args ...any) {
	v.Found[kind]++
	if v.Found[kind] <= anomaliesMax {
		v.Anomalies = append(v.Anomalies, Anomaly{Kind: kind, Partition: partition, Offset: offset, What: fmt.Sprintf(format, args...)})
	}
}

// OK reports whether every promise was kept.
func (v *Verdict) OK() bool { return len(v.Found) == 0 }

// Check looks at a whole history. The order of operations is taken from it only
// within one client.
func Check(ops []history.Op) *Verdict {
	v := &Verdict{Found: map[Kind]int{}, Troubles: map[string]int{}, Transactions: map[history.Outcome]int{}}
	v.count(ops)
	topics := map[string]*index{history.Source: newIndex(nil), history.Target: newIndex(nil), history.Counts: newIndex(nil)}
	for name, about := range byTopic(ops) {
		topics[name] = newIndex(about)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		x := topics[name]
		x.transactional = name == history.Source || name == history.Target || name == history.Counts
		checks := []func(*Verdict, *index){acknowledged, offsets, values, order, sessions, groups}
		if name == history.Counts { // nobody writes down what Streams sends
			checks = []func(*Verdict, *index){offsets, sessions}
		}
		v.of(name, func() {
			for _, check := range checks {
				check(v, x)
			}
		})
	}
	if x := topics[""]; x != nil {
		v.Stall = stall(x)
	}
	whole(v, ops, topics)
	v.of(history.Target, func() { copies(v, topics[history.Source], topics[history.Target]) })
	guests(v, ops, topics)
	return v
}

// of has what a check finds be of a topic.
func (v *Verdict) of(topic string, check func()) {
	before := len(v.Anomalies)
	check()
	for i := range v.Anomalies[before:] {
		v.Anomalies[before+i].Topic = topic
	}
}

func (v *Verdict) count(ops []history.Op) {
	for i := range ops {
		switch op := &ops[i]; op.Kind {
		case history.Produce:
			v.Sent++
			switch op.Outcome {
			case history.Acked:
				v.Acked++
			default:
				v.Unknown++
			}
		case history.Read, history.Accept:
			v.Read += len(op.Records)
		case history.Final:
			v.Final += len(op.Records)
		case history.Commit:
			if op.Outcome == history.Acked {
				v.Commits++
			}
		case history.Trouble:
			v.Troubles[op.Note]++
		case history.Transaction:
			v.Transactions[op.Outcome]++
		case history.End, history.Committed, history.Finished, history.CaughtUp:
		}
	}
}

// stall finds the longest time between two acknowledgements of one partition.
func stall(x *index) time.Duration {
	acks := map[int32][]time.Duration{}
	for _, op := range x.produced {
		if op.Outcome == history.Acked {
			acks[op.Partition] = append(acks[op.Partition], op.Ended)
		}
	}
	var longest time.Duration
	for _, times := range acks {
		slices.Sort(times)
		for i := range len(times) - 1 {
			longest = max(longest, times[i+1]-times[i])
		}
	}
	return longest
}
