package mirroring

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// sharedGroup reads the topics of all teams, so it runs in both clusters during the move.
const sharedGroup = "audit"

// team has a topic of one partition, a producer that writes consecutive numbers to it all the time, and two consumers: one in
// the group with the topic's name, and one in sharedGroup.
type team struct {
	topic         string
	transactional bool
	written       int // by earlier producers
	producer      *workload.Feed
	consumers     [2]teamConsumer
}

// teamConsumer is a member of a group. Only the group's committed offset tells a restarted member where to go on.
type teamConsumer struct {
	group  string
	client *kgo.Client
	read   int // the last number
}

// teamMove is the state of the suite move-teams.
type teamMove struct {
	twoSites
	teams []*team
}

// RunTeamMove moves three teams from Kafka, one after another while the others work, and sends the second one back.
func RunTeamMove(s *harness.Suite) {
	shop, billing, search := &team{topic: "shop"}, &team{topic: "billing", transactional: true}, &team{topic: "search"}
	m := &teamMove{twoSites: twoSites{sites.Pair{Suite: s}}, teams: []*team{shop, billing, search}}
	moves := func(t *team) sites.Step {
		return sites.Step{Name: t.topic + " moves, and nobody reads a record twice or misses one", Run: func(c *harness.Check) { m.promotes(c, t) }}
	}
	m.RunSteps([]sites.Step{
		{Name: "three teams work on Kafka", Run: m.begins},
		{Name: "mirror create", Run: func(c *harness.Check) { m.mirror(c, "create "+mirrorName, "--source", m.Kafka.Bootstrap()) }},
		moves(shop),
		moves(billing),
		{Name: "billing goes back, while search is still mirrored", Run: func(c *harness.Check) { m.sendsBack(c, billing) }},
		moves(search),
		{Name: "each topic is writable in one cluster", Run: func(c *harness.Check) {
			for _, t := range m.teams {
				t.stop(c)
			}
			c.NoError(isRefusal(m.tryWrite(c, m.Kafka.Site, shop.topic)))
			c.NoError(isRefusal(m.tryWrite(c, m.Kafka.Site, search.topic)))
			c.NoError(isRefusal(m.tryWrite(c, m.Chronik, billing.topic)))
			c.Lacks(m.mirror(c, "status "+mirrorName), `Diverged`, `Halted`, `Error`, `Warning`)
		}},
	})
}

func (m *teamMove) begins(c *harness.Check) {
	m.start(c, sites.NewestKafka(), 1)
	for _, t := range m.teams {
		m.Kafka.CreateTopic(c, t.topic, 1)
		t.consumers = [2]teamConsumer{{group: t.topic}, {group: sharedGroup}}
		m.startTeam(c, t, m.Kafka.Site)
	}
	m.allWork(c)
}

func (m *teamMove) promotes(c *harness.Check, t *team) {
	t.stop(c)
	m.mirror(c, "promote "+mirrorName+" --fence --topics "+t.topic)
	m.startTeam(c, t, m.Chronik)
	m.allWork(c)
}

func (m *teamMove) sendsBack(c *harness.Check, t *team) {
	t.stop(c)
	m.mirror(c, "reverse "+mirrorName+" --yes --topics "+t.topic)
	m.awaitCopiedBack(c, t.topic)
	m.startTeam(c, t, m.Kafka.Site)
	m.allWork(c)
}

// allWork has all consumers read and commit records that are yet to be written.
func (m *teamMove) allWork(c *harness.Check) {
	for _, t := range m.teams {
		last := t.written + t.producer.FutureCount()
		for i := range t.consumers {
			t.consumers[i].readTo(c, last)
		}
	}
}

func (m *teamMove) startTeam(c *harness.Check, t *team, at *sites.Site) {
	options := []kgo.Opt{kgo.DefaultProduceTopic(t.topic)}
	if t.transactional {
		options = append(options, kgo.TransactionalID(t.topic))
	}
	client, before := m.NewClient(c, at, options...), t.written
	t.producer = workload.StartFeed(func(first, last int) error {
		ctx, cancel := context.WithTimeout(c.Ctx, harness.SettleTimeout)
		defer cancel()
		return t.write(ctx, client, before+first, before+last)
	})
	m.AddCleanUp(t.producer.Stop)
	for i := range t.consumers {
		t.consumers[i].client = m.NewClient(c, at, kgo.ConsumerGroup(t.consumers[i].group), kgo.ConsumeTopics(t.topic),
			kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.HeartbeatInterval(100*time.Millisecond),
			kgo.FetchMaxWait(time.Second))
	}
}

// write produces the numbers from first to last. A transactional team first aborts a transaction with the same ones.
func (t *team) write(ctx context.Context, client *kgo.Client, first, last int) error {
	produce := func() error {
		var records []*kgo.Record
		for n := first; n <= last; n++ {
			records = append(records, kgo.StringRecord(strconv.Itoa(n)))
		}
		return client.ProduceSync(ctx, records...).FirstErr()
	}
	if !t.transactional {
		return produce()
	}
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := errors.Join(client.BeginTransaction(), produce(), client.EndTransaction(ctx, end)); err != nil {
			return err
		}
	}
	return nil
}

// stop ends the team's clients. The consumers commit once more just before, and leave the last record unread.
func (t *team) stop(c *harness.Check) {
	given, err := t.producer.Finish()
	c.NoError(err)
	t.written += given
	for i := range t.consumers {
		t.consumers[i].readTo(c, t.written-1)
		t.consumers[i].client.Close()
	}
}

// readTo reads up to a number, checks that none is missing or repeated, and commits.
func (r *teamConsumer) readTo(c *harness.Check, last int) {
	ctx, cancel := context.WithTimeout(c.Ctx, harness.SettleTimeout)
	defer cancel()
	for r.read < last {
		fetches := r.client.PollRecords(ctx, last-r.read)
		c.NoError(fetches.Err())
		for _, record := range fetches.Records() {
			r.read++
			c.Equal(fmt.Sprintf("next record of %s for group %s", record.Topic, r.group), string(record.Value), strconv.Itoa(r.read))
		}
	}
	c.Await(func() error { return r.client.CommitUncommittedOffsets(ctx) }) // another team's member may cause a rebalance
}
