package check

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// diskTimeout bounds the wait for one of this cluster's nodes.
	diskTimeout = 5 * time.Second
	// diskWarningRatio is the share of the free space that the replicas may use without a warning.
	diskWarningRatio = 0.8
)

// readSizes sets each partition's size to that of its largest replica, or estimates it from the sample if the source
// reports none. For a tiered topic it takes the larger of the two, since DescribeLogDirs counts only local segments.
func (c *checker) readSizes(ctx context.Context) {
	var brokers kadm.DescribedAllLogDirs
	var err error = kerr.UnsupportedVersion
	if c.apis.HasKey(kmsg.DescribeLogDirs.Int16()) {
		brokers, err = c.admin.DescribeAllLogDirs(ctx, nil)
	}
	sizes := map[model.TopicPartition]int64{}
	for _, dirs := range brokers {
		if len(dirs) == 0 { // before v3, a denied request gets an empty response
			err = kerr.ClusterAuthorizationFailed
		}
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			name := model.TopicPartition{Topic: p.Topic, Partition: model.Partition(p.Partition)}
			sizes[name] = max(sizes[name], p.Size)
		})
	}
	c.reportFailure(err,
		requirement{"sizes", "DESCRIBE on the cluster", mirrorjob.Note, "they are estimated from the first records"})
	for _, t := range c.topics {
		for _, p := range t.partitions {
			size, reported := sizes[p.TopicPartition]
			estimate := p.estimateBytes(int64(p.end - p.start))
			partlyRemote := t.tieredAtSource && estimate > size
			if !reported || partlyRemote {
				size = estimate
				t.Estimated = true
			}
			p.bytes = size
			t.Bytes += size
		}
		c.result.Bytes += t.Bytes
	}
}

// estimateBytes estimates the size of a number of offsets from the sample's average.
func (s sample) estimateBytes(offsets int64) int64 {
	const petabyte = 1 << 50 // so that sums cannot overflow
	return int64(min(math.Round(float64(offsets)*float64(s.size)/float64(max(s.offsets, 1))), petabyte))
}

// compareDisks compares the size of all replicas with the free space on this cluster's nodes that are not cordoned.
func (c *checker) compareDisks(ctx context.Context) {
	r := &c.result
	image := c.Image()
	var largestFree int64
	for _, b := range image.Brokers.WithoutControllers().Sorted() {
		if image.Cordoned(b.ID) {
			continue
		}
		timeoutCtx, cancel := context.WithTimeout(ctx, diskTimeout)
		free, err := c.node.Disks(timeoutCtx, b.ID)
		cancel()
		if err != nil || free < 0 {
			c.add(mirrorjob.Warning, kindSize, "Nodes of this cluster have not reported their free space",
				"run chronik doctor", fmt.Sprint(b.ID))
			r.FreeBytes = -1
		} else if r.FreeBytes >= 0 {
			r.FreeBytes += free
			largestFree = max(largestFree, free)
		}
	}
	if c.Governing.In(c.Image()).Static["log.dirs"] != "" {
		c.add(mirrorjob.Note, kindSize,
			"The free space is that of the nodes' data directories; other disks in log.dirs are not counted", "")
	}
	remedy := c.spaceRemedy()
	for _, t := range c.topics {
		var needed int64
		for p, bytes := range c.bytesOnDisk(ctx, t) {
			needed += bytes
			if r.FreeBytes >= 0 && bytes > largestFree {
				c.add(mirrorjob.Problem, kindSize, "Partitions are larger than the free space of any node", remedy, p.String())
			}
		}
		r.NeededBytes += needed * int64(t.ReplicationFactor)
		if needed < t.Bytes {
			c.add(mirrorjob.Note, kindSize, "Topics are tiered here, and count against the disks only with their local retention", "", t.Name)
		} else if t.here.Remote.Enable && needed > 0 {
			c.add(mirrorjob.Note, kindSize, "Topics are tiered here, but stay whole on the disks: they are compacted, or within their local retention",
				"", t.Name)
		}
	}
	text := fmt.Sprintf("The replicas need %s, and the disks have %s free", printable.Bytes(r.NeededBytes),
		printable.Bytes(r.FreeBytes))
	switch {
	case r.FreeBytes < 0:
	case r.NeededBytes > r.FreeBytes:
		c.add(mirrorjob.Problem, kindSize, text, remedy)
	case float64(r.NeededBytes) > diskWarningRatio*float64(r.FreeBytes):
		c.add(mirrorjob.Warning, kindSize, text, remedy)
	}
}

// bytesOnDisk returns how much of each partition a replica would keep on its disk. Records leave it only if the topic is copied to
// the object store, is not compacted, and they are beyond its local retention. They leave in whole segments.
func (c *checker) bytesOnDisk(ctx context.Context, t *topic) map[model.TopicPartition]int64 {
	remote := t.here.Remote
	leaves := c.hasStore() && remote.Enable && !remote.CopyDisable && !t.here.Compact
	var young kadm.ListedOffsets
	if leaves && remote.LocalRetentionAge >= 0 && remote.LocalRetentionAge != t.here.RetentionAge {
		young, _ = c.admin.ListOffsetsAfterMilli(ctx, max(time.Now().Add(-remote.LocalRetentionAge).UnixMilli(), 0), t.Name)
	}
	sizes := make(map[model.TopicPartition]int64, len(t.partitions))
	for _, p := range t.partitions {
		kept := p.bytes
		if leaves && remote.LocalRetentionBytes >= 0 {
			kept = min(kept, remote.LocalRetentionBytes)
		}
		if first, ok := young.Lookup(t.Name, int32(p.Partition)); ok && first.Err == nil && first.Offset >= 0 && p.start < p.end {
			kept = min(kept, int64(float64(p.bytes)*float64(max(int64(p.end)-first.Offset, 0))/float64(p.end-p.start)))
		}
		sizes[p.TopicPartition] = min(p.bytes, kept+t.here.SegmentBytes)
	}
	return sizes
}

func (c *checker) hasStore() bool {
	return c.Governing.In(c.Image()).Static["remote.storage.url"] != ""
}

// spaceRemedy returns the advice for a lack of space. It names the settings with which the replicas fit, if tiering has any.
func (c *checker) spaceRemedy() string {
	const remedy, mebibyte = "add disks or nodes, or copy fewer topics", 1 << 20
	room, replicas := int64(diskWarningRatio*float64(c.result.FreeBytes)), 0
	local := int64(math.MaxInt64) // no topic's local retention may exceed its total one
	for _, t := range c.topics {
		if t.here.RetentionBytes >= 0 {
			local = min(local, t.here.RetentionBytes)
		}
		if t.here.Compact {
			room -= t.Bytes * int64(t.ReplicationFactor)
		} else {
			replicas += len(t.partitions) * t.ReplicationFactor
		}
	}
	// A replica keeps its local retention, and one more segment.
	half := min(room/int64(2*max(replicas, 1))/mebibyte, 1024) * mebibyte
	if replicas == 0 || half <= 0 {
		return remedy
	}
	tiering := fmt.Sprintf("--set remote.storage.enable=true --set local.retention.bytes=%d --set segment.bytes=%d", min(local, half), half)
	if !c.hasStore() {
		return remedy + "; or give the nodes an object store (remote.storage.url), and tier the topics with " + tiering
	}
	return remedy + "; or tier them with " + tiering
}

// estimateTime estimates how long the initial copy takes: the size, divided by the copy rate minus the producers' rate.
func (c *checker) estimateTime() {
	r := &c.result
	rate := r.ReadRate
	if c.spec.Rate > 0 {
		rate = min(rate, c.spec.Rate)
	}
	r.Seconds = -1
	switch {
	case c.spec.Rate > 0 && r.WriteRate >= c.spec.Rate:
		c.add(mirrorjob.Problem, kindSize, "Producers write faster than --rate lets the mirror copy", "raise --rate")
	case r.Bytes == 0:
		r.Seconds = 0
	case rate > r.WriteRate:
		r.Seconds = int64(math.Ceil(float64(r.Bytes) / float64(rate-r.WriteRate)))
	case r.Bytes > fetchBytes && rate > 0: // with less data, the measured rate only reflects the latency
		c.add(mirrorjob.Warning, kindSize, "Producers write faster than one node has read",
			"all nodes copy at once; see whether the link and the source's quotas allow that")
	}
}
