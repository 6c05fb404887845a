package brokertest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// fullDisk says that it has no free space.
type fullDisk struct{ vfs.FS }

func (fullDisk) Usage(string) (vfs.Usage, error) { return vfs.Usage{TotalBytes: 100 << 30}, nil }

// The node had nothing to give up when its disk became full.
func TestALeaderThatIsPlacedOnAFullDiskIsReplaced(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, logger(t), nil)
	c.Disks[0] = fullDisk{CachedDisk()}
	c.Start(1, 2, 3)
	createAssigned(t, c.Client(), kmsg.CreateTopicsRequestTopic{Topic: "t"}, []int32{1, 2, 3})
	produce(t, c, "t", 1)
}
