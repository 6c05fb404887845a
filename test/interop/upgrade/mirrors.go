package upgrade

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// The cluster mirrors carriedIn from a node that stays at the previous release, and that node mirrors carriedOut. Each mirror has
// the name of its topic.
const carriedIn, carriedOut = "carried-in", "carried-out"

func (d *upgradeData) beginsMirrors(c *harness.Check) {
	var err error
	d.other, err = cluster.OneChronik(d.old)
	c.NoError(err)
	c.NoError(d.other.Start(c.Ctx, 1))
	c.NoError(harness.AwaitBrokers(c.Ctx, d.other))
	d.atOther, err = kgo.NewClient(kgo.SeedBrokers(d.other.Addrs()...), kgo.ManualFlushing())
	c.NoError(err)
	_, err = kadm.NewClient(d.atOther).CreateTopic(c.Ctx, 1, 1, nil, carriedIn)
	c.NoError(err)
	d.create(c, carriedOut)
	d.chronik(c, d.old, "mirror", "create", carriedIn, "--source", d.other.Bootstrap(), "--topics", carriedIn, "--replication-factor", "3")
	c.Exec(harness.ChronikLine(d.old, d.other.Bootstrap(),
		"mirror", "create", carriedOut, "--source", d.Bootstrap(), "--topics", carriedOut, "--replication-factor", "1"))
	d.AwaitFullISR(c, carriedIn)
}

// extendsMirrors has a batch mirrored each way, by another node in each round, and a group's offset inwards.
func (d *upgradeData) extendsMirrors(c *harness.Check) {
	d.leads(c, 1+d.round%cluster.Size, carriedIn, carriedOut)
	d.writeBatch(c, d.atOther, carriedIn, d.round-1)
	d.writeBatch(c, d.plain, carriedOut, d.round-1)
	var offsets kadm.Offsets
	offsets.AddOffset(carriedIn, 0, int64(d.round), -1)
	c.Await(func() error { return kadm.NewClient(d.atOther).CommitAllOffsets(c.Ctx, carriedIn, offsets) })
	for mirror, at := range map[string]string{carriedIn: d.Bootstrap(), carriedOut: d.other.Bootstrap()} {
		c.Exec(harness.ChronikLine(d.operators(), at, "mirror", "status", mirror, "--wait"))
		c.Exec(harness.ChronikLine(d.operators(), at, "mirror", "verify", mirror))
	}
	d.counts(c, carriedIn, 0, d.round*batchRecords)
	c.Await(func() error {
		copied, err := kadm.NewClient(d.plain).FetchOffsets(c.Ctx, carriedIn)
		at := copied[carriedIn][0].At
		return errors.Join(err, harness.ErrorUnless(at == int64(d.round), "the group's copied offset is %d, want %d", at, d.round))
	})
}
