//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

// extraGroupStartMax is how long the extra group may take for its first record.
const extraGroupStartMax = 2 * time.Minute

// caughtUpMax is how long a group may take to catch up after the producers have stopped.
const caughtUpMax = 60 * time.Second

// extraGroup returns the options for the run's non-classic group.
func (o Options) extraGroup() Options {
	if o.ExtraGroup == history.Streams {
		o = o.Transactional(history.Source)
	}
	o.Group = string(o.ExtraGroup)
	return o
}

// groupLabel returns the group's name in the history.
func (o Options) groupLabel() history.Group {
	if o.Group == string(o.ExtraGroup) {
		return o.ExtraGroup
	}
	return history.Classic
}

// startExtraGroup waits until the extra group's Java members have handled a record, and adds a franz-go member. The other
// clients start later, because next to them a JVM on two cores may take most of a run to start.
func (l *Load) startExtraGroup(ctx context.Context) error {
	o := l.o.extraGroup()
	if o.ExtraGroup == history.Streams {
		l.others.start(func() error { return newReader(o.Transactional(history.Counts), "reader-counts", 0).run(ctx) })
	}
	starting, cancel := context.WithTimeout(ctx, extraGroupStartMax)
	defer cancel()
	if err := await(starting, func() error { return extraGroupWorks(o) }); err != nil {
		return err
	}
	l.others.start(func() error { return observe(ctx, o) })
	switch o.ExtraGroup {
	case history.Consumer:
		l.others.start(func() error { return newMember(o, "consumer-go").run(ctx) })
	case history.Share:
		l.others.start(func() error { return rejoinRepeatedly(ctx, (&shareConsumer{o: o}).runOnce) })
		return await(starting, func() error { return shareConsumerWorks(o) })
	default: // only Java has Streams
	}
	return nil
}

func extraGroupWorks(o Options) error {
	for _, op := range o.History.Ops() {
		if op.Group == o.ExtraGroup && op.Outcome == history.Acked || op.Topic == history.Counts && len(op.Records) > 0 {
			return nil
		}
	}
	return fmt.Errorf("the %s group has handled no record in %s without faults", o.ExtraGroup, extraGroupStartMax)
}

// awaitGroups produces a last record to each partition, and waits until the copy job and the extra group have passed it. On
// timeout, the checker reports what is missing.
func awaitGroups(ctx context.Context, o Options) error {
	ctx, cancel := context.WithTimeout(ctx, caughtUpMax)
	defer cancel()
	client, err := o.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	copiers, extra := o.Transactional(history.Source), o.extraGroup()
	sourceEnds, ends := writeLast(ctx, client, copiers), writeLast(ctx, client, o)
	_ = await(ctx, func() error { return committedUpTo(ctx, client, copiers, sourceEnds) })

	op := history.Op{Began: history.Now(), Client: lastName, Kind: history.CaughtUp,
		Topic: extra.label(), Group: o.ExtraGroup, Outcome: history.Acked}
	if err := await(ctx, func() error {
		switch o.ExtraGroup {
		case history.Share:
			return checkShareLag(ctx, client, extra)
		case history.Streams:
			return errors.Join(committedUpTo(ctx, client, extra, sourceEnds), lastCounted(o))
		default:
			return committedUpTo(ctx, client, extra, ends)
		}
	}); err != nil {
		op.Outcome, op.Note = history.Pending, err.Error()
	}
	op.Ended = history.Now()
	o.History.Add(op)
	return nil
}

// await retries ask until it succeeds. When ctx ends, it returns the last error from before the cancellation.
func await(ctx context.Context, ask func() error) error {
	last := ask()
	for last != nil && ctx.Err() == nil {
		_ = retry.Sleep(ctx, 100*time.Millisecond)
		if err := ask(); ctx.Err() == nil {
			last = err
		}
	}
	return last
}

// writeLast writes a record to each partition, without a transaction.
func writeLast(ctx context.Context, client *kgo.Client, o Options) Ends {
	ends := Ends{}
	for partition := range o.Partitions {
		op := history.Op{Began: history.Now(), Client: lastName, Kind: history.Produce, Topic: o.label(),
			Partition: partition, Sequence: 1, Value: value(lastName, partition, 1)}
		sent, err := client.ProduceSync(ctx, &kgo.Record{Topic: o.Topic, Partition: partition, Value: payload(op.Value, 1)}).First()
		op.Ended, op.Offset, op.Outcome = history.Now(), history.NoOffset, history.Unknown
		if err == nil {
			op.Offset, op.Outcome = sent.Offset, history.Acked
			ends[partition] = sent.Offset + 1
		}
		o.History.Add(op)
	}
	return ends
}

func committedUpTo(ctx context.Context, client *kgo.Client, o Options, ends Ends) error {
	committed, err := askCommitted(ctx, client, o)
	if err != nil {
		return err
	}
	for partition, end := range ends {
		if committed[partition] < end {
			return fmt.Errorf("partition %d ends at %d, and %d is committed", partition, end, committed[partition])
		}
	}
	return nil
}

// lastCounted succeeds once the counts of all last records have been read.
func lastCounted(o Options) error {
	counted := map[int32]bool{}
	for _, op := range o.History.Ops() {
		if op.Topic != history.Counts {
			continue
		}
		for _, r := range op.Records {
			if of, _ := history.CopyOf(r.Value); of == value(lastName, op.Partition, 1) {
				counted[op.Partition] = true
			}
		}
	}
	if len(counted) < int(o.Partitions) {
		return fmt.Errorf("%d of %d partitions are counted to their ends", len(counted), o.Partitions)
	}
	return nil
}
