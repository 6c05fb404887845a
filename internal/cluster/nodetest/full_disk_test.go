package nodetest_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// fullDisk says that it has no free space.
type fullDisk struct{ vfs.FS }

func (fullDisk) Usage(string) (vfs.Usage, error) { return vfs.Usage{TotalBytes: 100 << 30}, nil }

// startWithFullDisks starts three nodes, of which some have a full disk before there is any topic.
func startWithFullDisks(t *testing.T, log *logtest.Buffer, full ...int) *virtual.Cluster {
	c := virtual.StartCluster(t, log.Logger(slog.LevelWarn), nil, "log.dir.reserve.bytes=-1")
	c.Stop(1, 2, 3)
	for _, id := range full {
		c.Nodes[id-1].Disk = fullDisk{c.Nodes[id-1].Disk}
	}
	c.Start(1, 2, 3)
	return c
}

func TestEachLeaderThatIsPlacedOnAFullDiskIsReplaced(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		client := startWithFullDisks(t, new(logtest.Buffer), 1).Client(producing()...)
		for i := range 3 {
			topic := fmt.Sprint("t", i)
			brokertest.CreateTopic(t, kadm.NewClient(client), topic, 3, 3)
			produce(t, client, topic, 3, "x")
			time.Sleep(time.Second) // until node 1 is no longer fenced, and gets a leader of the next topic
		}
	})
}

func TestLeadersDoNotKeepMovingBetweenFullDisks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var log logtest.Buffer
		brokertest.CreateTopic(t, kadm.NewClient(startWithFullDisks(t, &log, 1, 2, 3).Client()), "t", 3, 3)
		time.Sleep(2 * time.Minute)
		// A pause that doubles from a second allows each node seven moves in that time.
		if moves := log.Count("Moving leadership to other nodes"); moves == 0 || moves > 3*7 {
			t.Errorf("the nodes have given up their leaders %d times", moves)
		}
	})
}
