package upgrade

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// carriedTiered has all but its newest records only in the bucket.
const carriedTiered = "carried-tiered"

// bucketFlags have records copied, removed from the disks and covered by a restore point within a step of an upgrade.
func bucketFlags(url string) []string {
	return []string{"-o", "remote.storage.url=" + url, "-o", "remote.log.copy.interval.ms=200", "-o", "remote.storage.lag.max.ms=1000",
		"-o", "log.retention.check.interval.ms=200"}
}

func (d *upgradeData) beginsBucket(c *harness.Check) {
	d.create(c, carriedTiered, cluster.Size, "remote.storage.enable=true", "segment.ms=100", "local.retention.ms=100")
}

// extendsBucket has one node copy a batch, and all serve what the nodes before have copied.
func (d *upgradeData) extendsBucket(c *harness.Check) {
	d.leads(c, 1+d.round%cluster.Size, carriedTiered)
	d.writeBatch(c, d.plain, carriedTiered, d.round-1)
	c.Eventually(func() error {
		starts, err := d.admin.ListLocalLogStartOffsets(c.Ctx, carriedTiered)
		if err != nil {
			return err
		}
		start := starts[carriedTiered][0].Offset
		return harness.ErrorUnless(start >= int64(d.round*batchRecords), "the leader's disk has %s from %d on", carriedTiered, start)
	})
	for node := 1; node <= cluster.Size; node++ {
		d.leads(c, node, carriedTiered)
		d.counts(c, carriedTiered, 0, d.round*batchRecords)
	}
	d.chronik(c, d.operators(), "cluster", "verify", "--read-all")
	for _, n := range d.Nodes {
		c.Lacks(c.ReadLog(n), inDoubt)
	}
}

// restoresBucket has an empty cluster of this build restore the newest restore point, which the old release has written.
func (d *upgradeData) restoresBucket(c *harness.Check) {
	began := time.Now().Truncate(time.Millisecond)
	d.create(c, "before-the-point", cluster.Size) // a change is followed by a restore point
	o := c.Options
	o.Server = d.now
	empty, err := harness.StartCluster(c.Ctx, o, func(int) []string { return d.flags })
	c.NoError(err)
	defer empty.Close(o.Keep)
	c.NoError(harness.AwaitBrokers(c.Ctx, empty))
	restore := func(args ...string) string {
		return c.Exec(harness.ChronikLine(d.now, empty.Bootstrap(),
			slices.Concat([]string{"cluster", "restore", "--from", d.bucket}, args)...))
	}
	c.Within(2*harness.PropagationTimeout, 200*time.Millisecond, func() error {
		var points []bucketjob.Point
		c.NoError(json.Unmarshal([]byte(restore("--list", "--format", "json")), &points))
		return harness.ErrorUnless(slices.ContainsFunc(points, func(p bucketjob.Point) bool { return p.Time.After(began) }),
			"no new restore point")
	})
	restore()
	restored := upgradeData{upgrade: &upgrade{OwnCluster: &harness.OwnCluster{Cluster: empty}}}
	restored.counts(c, carriedTiered, 0, d.round*batchRecords)
}
