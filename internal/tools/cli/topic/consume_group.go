package topic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/tools/cli"
)

// groupFetchWait is a member's fetch.max.wait.ms.
const groupFetchWait = 500 * time.Millisecond

// consumeInGroup prints records as a member of a consumer group. It commits an offset only after the record was written out.
func (o *consumeFlags) consumeInGroup(ctx context.Context, env *cli.Env, topics []string, p *printer) error {
	member, err := o.join(ctx, env, topics)
	if err != nil {
		return err
	}
	defer leave(env, o.group, member.CloseAllowingRebalance)
	for err == nil && ctx.Err() == nil {
		var printed []*kgo.Record
		printed, err = printFetches(ctx, member.PollFetches(ctx), p, o.group)
		if failure := p.finish(err); failure != nil {
			return failure
		}
		committing, cancel := context.WithTimeout(context.WithoutCancel(ctx), env.Timeout())
		failure := member.CommitRecords(committing, printed...)
		cancel()
		if failure != nil {
			if err != nil || !isRecoverable(failure) {
				return fmt.Errorf("commit for group %s: %w", o.group, failure)
			}
			env.Notef("Group %s may get %d records again: %v", o.group, len(printed), failure)
		}
		member.AllowRebalance()
	}
	return nil
}

// leave closes a member. That takes up to --timeout if the group's coordinator cannot be reached.
func leave(env *cli.Env, group string, closeMember func()) {
	defer env.Progress("Leaving group "+group, 0).Done()
	closeMember()
}

// printFetches writes what a group's member has polled, up to the first error, and returns the records that it has written.
func printFetches(ctx context.Context, fetches kgo.Fetches, p *printer, group string) (printed []*kgo.Record, err error) {
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		for i := 0; i < len(f.Records) && err == nil; i++ {
			err = p.write(&f.FetchPartition, f.Records[i])
			printed = append(printed, f.Records[i])
		}
		switch {
		case err != nil || f.Err == nil || ctx.Err() != nil:
		case isRecoverable(f.Err):
			p.env.Notef("Group %s: %v", group, f.Err)
		default:
			err = fmt.Errorf("group %s: %w", group, f.Err)
		}
	})
	return printed, err
}

// isRecoverable reports whether the consumer recovers from an error by itself, by retrying or rejoining.
func isRecoverable(err error) bool {
	return kerr.IsRetriable(err) || errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.UnknownMemberID)
}

// join checks that the flags are valid with --group, and creates the group consumer.
func (o *consumeFlags) join(ctx context.Context, env *cli.Env, topics []string) (*kgo.Client, error) {
	from, err := position.Parse(o.offsets, time.Now())
	if err != nil || from != position.Start() && from != position.End() {
		return nil, cli.Usagef("with --group, -o is start or end; chronik group seek moves a group")
	}
	if o.exit || len(o.partitions) > 0 || o.mibPerSecond > 0 {
		return nil, cli.Usagef("--group does not go with -e, -p or --rate; -n or Ctrl+C ends a member")
	}
	_, found, err := find(ctx, env, topics...)
	if err != nil {
		return nil, err
	}
	if err := client.Offline(found); err != nil {
		env.Notef("Group %s has to wait: %v", o.group, err)
	}
	options, err := env.Options()
	if err != nil {
		return nil, err
	}
	start, isolation := kgo.NewOffset().AtStart(), kgo.ReadCommitted()
	if from == position.End() {
		start = start.AtEnd()
	}
	if o.uncommitted {
		isolation = kgo.ReadUncommitted()
	}
	return kgo.NewClient(append(options.Kafka(),
		kgo.ConsumerGroup(o.group), kgo.ConsumeTopics(topics...), kgo.ConsumeStartOffset(start), kgo.FetchIsolationLevel(isolation),
		kgo.Balancers(kgo.CooperativeStickyBalancer(), kgo.RangeBalancer()), // every client's defaults include one of these
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.MetadataMinAge(metadataMinAge), kgo.FetchMaxWait(groupFetchWait),
		kgo.WithHooks(&storeWatch{env: env}),
	)...)
}
