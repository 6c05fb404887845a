package replication

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// countFrames counts the frames in one direction from now on.
func (c *cluster) countFrames(toFollowers bool) *atomic.Int64 {
	frames := new(atomic.Int64)
	c.setTamper(func(_ link, toFollower bool, _ []byte) {
		if toFollower == toFollowers {
			frames.Add(1)
		}
	})
	return frames
}

// While records flow, a partition's high watermark goes out with the next partition's batches. Only the last one needs
// a frame of its own.
func TestHighWatermarksShareFramesWithBatches(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		const partitions = 8
		c.create(partitions, 1, 2)
		sleep(time.Second) // a position that was queued while the stream connected is sent again after half a second
		frames := c.countFrames(true)
		for i := range model.Partition(partitions) {
			c.nodes[1].produce(i, "a")
			sleep(highWatermarkDelay / 2)
			if i > 0 && c.nodes[2].partition(i-1).Offsets().HighWatermark != 1 {
				t.Errorf("the high watermark of partition %d has not come with the next batch", i-1)
			}
		}
		sleep(10 * highWatermarkDelay)
		if mark := c.nodes[2].partition(partitions - 1).Offsets().HighWatermark; mark != 1 || frames.Load() != partitions+1 {
			t.Errorf("after %d frames the last high watermark is %d", frames.Load(), mark)
		}
	})
}
