package monthtest

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// allKinds returns the kinds. Their limits are the default settings, written out so that a changed default shows. The slack
// is twice the interval of the node's check, which a restart begins anew, and some minutes for a session to end.
func (m *month) allKinds() []*kind {
	const minutes = 10 * time.Minute
	consumerProtocol := []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.CooperativeStickyBalancer())}
	all := []*kind{
		{name: "topic", limit: day, slack: 2 * time.Hour, use: m.useTopic, list: m.listTopics, remove: m.deleteTopic},
		// A segment is closed after a week, and deleted a week after its last record.
		{name: "record", limit: week, slack: week + time.Hour, use: m.useRecord, list: m.listRecords},
		{name: "classic group", limit: week, slack: 20*time.Minute + minutes, use: m.useGroup(), list: m.listGroups("classic-group-")},
		{
			name: "consumer group", limit: week, slack: 20*time.Minute + minutes,
			use: m.useGroup(consumerProtocol...), list: m.listGroups("consumer-group-"),
		},
		{name: "share group", limit: 2 * day, slack: 2 * time.Hour, use: m.useShareGroup, list: m.listShareGroups, remove: m.deleteGroup},
		{name: "producer", limit: day, slack: 20*time.Minute + minutes, use: m.useProducer, list: m.listProducers},
		{name: "transactional id", limit: week, slack: 2*time.Hour + minutes, use: m.useTransactionalID, list: m.listTransactionalIDs},
		{name: "token", limit: day, slack: 2*time.Hour + minutes, lifetime: week, use: m.useToken, list: m.listTokens},
		{name: "quota", limit: day, slack: 2 * time.Hour, use: m.useQuota, list: m.listQuotas, remove: m.deleteQuota},
		// The offsets of a group with a member never expire, even if it commits no more.
		{name: "classic member", limit: 100 * day, single: true, use: m.useMember(), list: m.listGroups("classic-member-")},
		{name: "consumer member", limit: 100 * day, single: true, use: m.useMember(consumerProtocol...), list: m.listGroups("consumer-member-")},
	}
	for _, k := range all {
		k.things = map[*thing]bool{}
	}
	return all
}

// withPrefix returns the set of the names that have a prefix.
func withPrefix(prefix string, names []string) map[string]bool {
	set := map[string]bool{}
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			set[name] = true
		}
	}
	return set
}

func (m *month) useTopic(ctx context.Context, it *thing) error {
	c, leave := m.visit(it, kgo.DisableIdempotentWrite())
	defer leave()
	it.again = func(context.Context) error { return nil }
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 1, -1, nil, it.id); err != nil {
		return err
	}
	m.newest = it.id
	_, err := write(ctx, c, it.id, it)
	return err
}

func (m *month) listTopics(ctx context.Context) (map[string]bool, error) {
	topics, err := m.operator.ListTopics(ctx)
	return withPrefix("topic-", topics.Names()), err
}

func (m *month) deleteTopic(ctx context.Context, id string) error {
	_, err := m.operator.DeleteTopic(ctx, id)
	return err
}

// useRecord writes a record, whose id is its offset. There is no regular, since a record cannot be used again.
func (m *month) useRecord(ctx context.Context, it *thing) error {
	offset, err := write(ctx, m.writer, events, it)
	it.id, it.regular = strconv.FormatInt(offset, 10), false
	m.records = append(m.records, offset)
	return err
}

func (m *month) listRecords(ctx context.Context) (map[string]bool, error) {
	starts, err := m.admin.ListStartOffsets(ctx, events)
	m.records = slices.DeleteFunc(m.records, func(offset int64) bool { return offset < starts[events][0].Offset })
	listed := map[string]bool{}
	for _, offset := range m.records {
		listed[strconv.FormatInt(offset, 10)] = true
	}
	return listed, errors.Join(err, starts.Error())
}

func poll(ctx context.Context, c *kgo.Client) kgo.Fetches {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	return c.PollFetches(ctx)
}

// consume writes records until a consumer gets one. A new consumer starts at the end, once it has joined its group.
func (m *month) consume(ctx context.Context, c *kgo.Client, topic string, it *thing) error {
	for {
		if _, err := write(ctx, m.writer, topic, it); err != nil {
			return err
		}
		fetches := poll(ctx, c)
		if fetches.NumRecords() > 0 {
			return nil
		}
		if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
}

func groupOptions(it *thing, more []kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.ConsumerGroup(it.id), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.DisableAutoCommit()}, more...)
}

// useGroup also reads a topic that will be deleted before the group expires.
func (m *month) useGroup(protocol ...kgo.Opt) func(context.Context, *thing) error {
	return func(ctx context.Context, it *thing) error {
		c, leave := m.visit(it, append(groupOptions(it, protocol), kgo.ConsumeTopics(events, m.newest))...)
		defer leave()
		return errors.Join(m.consume(ctx, c, events, it), c.CommitUncommittedOffsets(ctx))
	}
}

// useMember commits once, and then only sends heartbeats. Its topic has the group's name, and gets no more records.
func (m *month) useMember(protocol ...kgo.Opt) func(context.Context, *thing) error {
	return func(ctx context.Context, it *thing) error {
		if _, err := m.admin.CreateTopic(ctx, 1, -1, nil, it.id); err != nil {
			return err
		}
		c := m.lasting(m.client(m.host, it.id, append(groupOptions(it, protocol), kgo.ConsumeTopics(it.id),
			kgo.HeartbeatInterval(time.Minute), kgo.SessionTimeout(5*time.Minute))...))
		defer c.PauseFetchTopics(it.id)
		return errors.Join(m.consume(ctx, c, it.id, it), c.CommitUncommittedOffsets(ctx))
	}
}

func (m *month) listGroups(prefix string) func(context.Context) (map[string]bool, error) {
	return func(ctx context.Context) (map[string]bool, error) {
		groups, err := m.admin.ListGroups(ctx)
		listed := withPrefix(prefix, groups.Groups())
		for id, offsets := range m.admin.FetchManyOffsets(ctx, slices.Collect(maps.Keys(listed))...) {
			listed[id], err = len(offsets.Fetched[events])+len(offsets.Fetched[id]) > 0, cmp.Or(err, offsets.Err)
		}
		return listed, err
	}
}

func (m *month) useShareGroup(ctx context.Context, it *thing) error {
	c, leave := m.visit(it, kgo.ShareGroup(it.id), kgo.ConsumeTopics(events, m.newest))
	defer leave()
	err := m.consume(ctx, c, events, it)
	for more := it.regular; more; { // a poll accepts the records of the one before; the others leave theirs unacknowledged
		more = poll(ctx, c).NumRecords() > 0
	}
	return err
}

func (m *month) listShareGroups(ctx context.Context) (map[string]bool, error) {
	groups, err := m.admin.ListGroups(ctx)
	listed := withPrefix("share-group-", groups.Groups())
	described, err2 := m.admin.DescribeShareGroupOffsets(ctx, slices.Collect(maps.Keys(listed))...)
	for id := range listed {
		start, found := described[id].Offsets.Lookup(events, 0)
		listed[id], err = found && start.StartOffset >= 0, cmp.Or(err, err2, described[id].Err)
	}
	return listed, err
}

func (m *month) deleteGroup(ctx context.Context, id string) error {
	_, err := m.admin.DeleteGroup(ctx, id)
	return err
}

// produceWith calls produce with a new producer. The regular keeps its producer, whose id and epoch must not change: franz-go would
// quietly take new ones if the cluster had forgotten it.
func (m *month) produceWith(ctx context.Context, it *thing, produce func(context.Context, *kgo.Client) error, opts ...kgo.Opt) (int64, error) {
	c, leave := m.visit(it, opts...)
	if it.regular {
		m.t.Cleanup(leave)
	} else {
		defer leave()
	}
	id, epoch, err := c.ProducerID(ctx)
	if err != nil {
		return id, err
	}
	if it.regular {
		it.again = func(ctx context.Context) error {
			err := produce(ctx, c)
			// Every transaction raises the epoch.
			if idNow, epochNow, _ := c.ProducerID(ctx); idNow != id || epochNow != epoch && len(opts) == 0 {
				return fmt.Errorf("producer %d in epoch %d has become %d in epoch %d", id, epoch, idNow, epochNow)
			}
			return err
		}
	}
	return id, produce(ctx, c)
}

func (m *month) useProducer(ctx context.Context, it *thing) error {
	id, err := m.produceWith(ctx, it, func(ctx context.Context, c *kgo.Client) error {
		_, err := write(ctx, c, orders, it)
		return err
	})
	it.id = strconv.FormatInt(id, 10)
	return err
}

func (m *month) listProducers(ctx context.Context) (map[string]bool, error) {
	described, err := m.admin.DescribeProducers(ctx, kadm.TopicsSet{orders: {0: {}}})
	listed := map[string]bool{}
	described.EachProducer(func(p kadm.DescribedProducer) { listed[strconv.FormatInt(p.ProducerID, 10)] = true })
	return listed, cmp.Or(err, described[orders].Partitions[0].Err)
}

// useTransactionalID commits a transaction. A client that vanishes leaves it open instead.
func (m *month) useTransactionalID(ctx context.Context, it *thing) error {
	_, err := m.produceWith(ctx, it, func(ctx context.Context, c *kgo.Client) error {
		if err := c.BeginTransaction(); err != nil {
			return err
		}
		if _, err := write(ctx, c, ledger, it); err != nil || it.number%2 == 0 {
			return err
		}
		return c.EndTransaction(ctx, kgo.TryCommit)
	}, kgo.TransactionalID(it.id))
	return err
}

func (m *month) listTransactionalIDs(ctx context.Context) (map[string]bool, error) {
	listed, err := m.admin.ListTransactions(ctx, nil, nil)
	return withPrefix("", listed.TransactionalIDs()), err
}

// useToken makes a token and logs in with it. The regular logs in again, and renews it.
func (m *month) useToken(ctx context.Context, it *thing) error {
	token, err := m.owner.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	if err != nil {
		return err
	}
	it.id = token.TokenID
	login := func(ctx context.Context) error {
		c := m.login(it.id, scram.Auth{User: it.id, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism())
		defer c.Close()
		return c.Ping(ctx)
	}
	it.again = func(ctx context.Context) error {
		if err := login(ctx); err != nil {
			return err
		}
		_, err := m.owner.RenewDelegationToken(ctx, token.HMAC, -time.Millisecond)
		return err
	}
	return login(ctx)
}

func (m *month) listTokens(ctx context.Context) (map[string]bool, error) {
	tokens, err := m.owner.DescribeDelegationTokens(ctx)
	listed := map[string]bool{}
	for _, token := range tokens {
		listed[token.TokenID] = true
	}
	return listed, err
}

// padding makes the client ids of quotas long, so that few changes fill the metadata log for two snapshots a week.
var padding = strings.Repeat(" ", 10_000)

func (m *month) useQuota(ctx context.Context, it *thing) error {
	for i := range 4 {
		if err := m.alterQuota(ctx, it.id, kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Value: float64(1000 + i)}); err != nil {
			return err
		}
	}
	return nil
}

func (m *month) deleteQuota(ctx context.Context, id string) error {
	return m.alterQuota(ctx, id, kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Remove: true})
}

func (m *month) alterQuota(ctx context.Context, id string, op kadm.AlterClientQuotaOp) error {
	altered, err := m.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{
		{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(id + padding)}}, Ops: []kadm.AlterClientQuotaOp{op}},
	})
	if err != nil {
		return err
	}
	return altered[0].Err
}

func (m *month) listQuotas(ctx context.Context) (map[string]bool, error) {
	quotas, err := m.admin.DescribeClientQuotas(ctx, false, nil)
	listed := map[string]bool{}
	for _, quota := range quotas {
		listed[strings.TrimSuffix(*quota.Entity[0].Name, padding)] = true
	}
	return listed, err
}
