package upgrade

import (
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// carriedTiered has all but its newest records only in the bucket.
const carriedTiered = "carried-tiered"

// inDoubt matches what a node logs when it stops evicting and sweeping.
const inDoubt = `The object store is in doubt`

// bucketFlags have records copied, removed from the disks and covered by a restore point within a step of an upgrade.
func bucketFlags(url string) []string {
	return []string{"-o", "remote.storage.url=" + url, "-o", "remote.log.copy.interval.ms=200", "-o", "remote.storage.lag.max.ms=1000",
		"-o", "log.retention.check.interval.ms=200"}
}

func (d *upgradeData) beginsBucket(c *harness.Check) {
	d.create(c, carriedTiered, "remote.storage.enable=true", "segment.ms=100", "local.retention.ms=100")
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
