package nodetest_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/testclient"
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

func TestNoLeaderIsPlacedOnAFullDisk(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startWithFullDisks(t, new(logtest.Buffer), 1)
		client := c.Client(testclient.Prompt()...)
		time.Sleep(time.Second) // the quorum may have a new leader
		for i := range 3 {
			topic := fmt.Sprint("t", i)
			client.CreateTopic(topic, 3, 3)
			client.WriteToEach(topic, 3, "x")
			for _, p := range c.Nodes[1].Image().Topics.ByName(topic).Partitions {
				if p.Leader == 1 || p.LeaderEpoch != 0 {
					t.Errorf("%s has %+v", topic, p)
				}
			}
		}
	})
}

func TestLeadersDoNotMoveBetweenFullDisks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var log logtest.Buffer
		c := startWithFullDisks(t, &log, 1, 2, 3)
		c.Client().CreateTopic("t", 3, 3)
		time.Sleep(20 * time.Second)
		for _, p := range c.Nodes[0].Image().Topics.ByName("t").Partitions {
			if p.LeaderEpoch != 0 {
				t.Errorf("the leader has changed: %+v", p)
			}
		}
	})
}
