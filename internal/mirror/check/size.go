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
	// tightShare is how much of the free space a copy may take without a warning.
	tightShare = 0.8
)

// readSizes takes each partition's size from its largest replica, or else from the sample. A tiered source tells only what
// its disks hold.
func (c *checker) readSizes(ctx context.Context) {
	sizes, err := map[model.TopicPartition]int64{}, c.serves(kmsg.DescribeLogDirs)
	if err == nil {
		for _, shard := range c.Source.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest()) {
			if shard.Err != nil {
				err = shard.Err
			} else if failure := addSizes(sizes, shard.Resp.(*kmsg.DescribeLogDirsResponse)); failure != nil {
				err = failure
			}
		}
	}
	c.failed(err, need{"sizes", "DESCRIBE on the cluster", mirrorjob.Note, "they are estimated from the first records"})
	for _, t := range c.topics {
		for _, p := range t.partitions {
			size, told := sizes[p.TopicPartition]
			if estimate := p.bytesOf(int64(p.end - p.start)); !told || t.tieredThere && estimate > size {
				size, t.Estimated = estimate, true
			}
			p.bytes = size
			t.Bytes += size
		}
		c.result.Bytes += t.Bytes
	}
}

func addSizes(sizes map[model.TopicPartition]int64, resp *kmsg.DescribeLogDirsResponse) error {
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
				sizes[name] = max(sizes[name], p.Size)
			}
		}
	}
	if len(resp.Dirs) == 0 && resp.ErrorCode == 0 { // before v3, a denial is an empty answer
		return &kadm.AuthError{Err: kerr.ClusterAuthorizationFailed}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// bytesOf estimates the size of a number of offsets.
func (s sample) bytesOf(offsets int64) int64 {
	const petabyte = 1 << 50 // so that sums cannot overflow
	return int64(min(math.Round(float64(offsets)*float64(s.size)/float64(max(s.offsets, 1))), petabyte))
}

// compareDisks compares the sizes with the room on this cluster's nodes.
func (c *checker) compareDisks(ctx context.Context) {
	r, image := &c.result, c.Image()
	var most int64
	for _, b := range image.Brokers.Sorted() {
		if image.Cordoned(b.ID) {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, diskTimeout)
		free, err := c.disks(asking, b.ID)
		cancel()
		if err != nil || free < 0 {
			c.add(mirrorjob.Warning, ofSize, "Nodes of this cluster have not told their free space", "run chronik doctor", fmt.Sprint(b.ID))
			r.FreeBytes = -1
		} else if r.FreeBytes >= 0 {
			r.FreeBytes, most = r.FreeBytes+free, max(most, free)
		}
	}
	if c.Static["log.dirs"] != "" {
		c.add(mirrorjob.Note, ofSize, "The free space is that of the nodes' data directories; other disks in log.dirs are not counted", "")
	}
	const remedy = "add disks or nodes, copy fewer topics, or tier them with --set remote.storage.enable=true"
	for _, t := range c.topics {
		if t.tieredHere {
			c.add(mirrorjob.Note, ofSize, "Topics that are tiered here do not count against the disks", "", t.Name)
			continue
		}
		r.NeededBytes += t.Bytes * int64(t.ReplicationFactor)
		for _, p := range t.partitions {
			if r.FreeBytes >= 0 && p.bytes > most {
				c.add(mirrorjob.Problem, ofSize, "Partitions are larger than the free space of any node", remedy, p.String())
			}
		}
	}
	text := fmt.Sprintf("The replicas need %s, and the disks have %s free", printable.Bytes(r.NeededBytes), printable.Bytes(r.FreeBytes))
	switch {
	case r.FreeBytes < 0:
	case r.NeededBytes > r.FreeBytes:
		c.add(mirrorjob.Problem, ofSize, text, remedy)
	case float64(r.NeededBytes) > tightShare*float64(r.FreeBytes):
		c.add(mirrorjob.Warning, ofSize, text, remedy)
	}
}

// estimateTime divides the size by what the mirror gains on the producers.
func (c *checker) estimateTime() {
	r := &c.result
	rate := r.ReadRate
	if c.spec.Rate > 0 {
		rate = min(rate, c.spec.Rate)
	}
	r.Seconds = -1
	switch {
	case c.spec.Rate > 0 && r.WriteRate >= c.spec.Rate:
		c.add(mirrorjob.Problem, ofSize, "Producers write faster than --rate lets the mirror copy", "raise --rate")
	case r.Bytes == 0:
		r.Seconds = 0
	case rate > r.WriteRate:
		r.Seconds = int64(math.Ceil(float64(r.Bytes) / float64(rate-r.WriteRate)))
	case r.Bytes > fetchBytes && rate > 0: // the rate of less is that of a round trip
		c.add(mirrorjob.Warning, ofSize, "Producers write faster than one node has read",
			"all nodes copy at once; see whether the link and the source's quotas allow that")
	}
}
