package checker

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/chronik/chronik/test/faults/history"
)

// guests checks the groups of the newer kinds that a history has waited for.
func guests(v *Verdict, ops []history.Op, topics map[string]*index) {
	for i := range ops {
		op := &ops[i]
		if op.Kind != history.CaughtUp {
			continue
		}
		v.Guest, v.CaughtUp = op.Group, op.Ended-op.Began
		if op.Outcome != history.Acked {
			v.add(Behind, 0, history.NoOffset, "the %s group: %s", op.Group, op.Note)
		}
		switch x := topics[op.Topic]; op.Group {
		case history.Share:
			accepted(v, x)
		case history.Streams:
			v.of(history.Counts, func() { counts(v, x, topics[history.Counts]) })
		default: // commits and coverage have checked it
			for _, offset := range x.group(op.Group).greatestCommits() {
				v.Handled += int(offset)
			}
		}
	}
}

// accepted holds the share group to its promises: each record comes until a member accepts it, and never
// after the broker has confirmed that.
//
// Clients fetch ahead, so a poll after a confirmation may bring what was fetched before it. Two
// things prove a delivery after it: a second confirmation, and a client that did not exist until then.
func accepted(v *Verdict, x *index) {
	type place struct {
		partition int32
		offset    int64
	}
	tried, confirmed := map[place]bool{}, map[place]*history.Op{}
	for _, op := range slices.SortedStableFunc(slices.Values(x.accepts), func(a, b *history.Op) int { return cmp.Compare(a.Ended, b.Ended) }) {
		for _, r := range op.Records {
			at := place{op.Partition, r.Offset}
			tried[at] = true
			switch first := confirmed[at]; {
			case first == nil && op.Outcome == history.Acked:
				confirmed[at] = op
			case first != nil && first != op && (op.Outcome == history.Acked || op.Began > first.Ended):
				v.add(Redelivered, op.Partition, r.Offset, "%s was confirmed to %s, and %s accepted it %s later", r.Value, first.Client, op.Client, op.Ended-first.Ended)
			}
		}
	}
	v.Handled = len(confirmed)
	for _, number := range x.numbers() {
		log := x.of(number).log
		for _, offset := range sortedKeys(log) {
			if !tried[place{number, offset}] {
				v.add(NotDelivered, number, offset, "no member has accepted %s", log[offset])
			}
		}
	}
}

// counts holds the Streams application to exact results. Only the first difference of a partition is
// told, since all after it follow from it.
func counts(v *Verdict, source, results *index) {
	for _, number := range results.numbers() {
		source.of(number)
	}
	for _, number := range source.numbers() {
		from, to := source.of(number).log, results.of(number).log
		inputs, outputs := sortedKeys(from), sortedKeys(to)
		for i := range max(len(inputs), len(outputs)) {
			want, got, offset := "nothing", "nothing", int64(history.NoOffset)
			if i < len(inputs) {
				want = history.Copy(strconv.Itoa(i+1), from[inputs[i]])
			}
			if i < len(outputs) {
				got, offset = to[outputs[i]], outputs[i]
			}
			if got != want {
				v.add(Miscounted, number, offset, "%s is where %s should be", got, want)
				break
			}
			v.Handled++
		}
	}
}
