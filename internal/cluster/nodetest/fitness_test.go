package nodetest_test

import (
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// startWithDisk starts three nodes, of which the first has its disk wrapped.
func startWithDisk(t *testing.T, log *logtest.Buffer, wrap func(vfs.FS) vfs.FS, settings ...string) *virtual.Cluster {
	c := virtual.StartCluster(t, log.Logger(slog.LevelWarn), nil, settings...)
	c.Stop(1)
	c.Nodes[0].Disk = wrap(c.Nodes[0].Disk)
	c.Start(1)
	return c
}

// ledByFirst returns how many partitions of a topic node 1 leads, and fails the test if one has no leader.
func ledByFirst(t *testing.T, c *virtual.Cluster, topic string) (led int) {
	t.Helper()
	for _, p := range c.Nodes[1].Image().Topics.ByName(topic).Partitions {
		switch p.Leader {
		case model.NoNode:
			t.Errorf("%s has %+v", topic, p)
		case 1:
			led++
		}
	}
	return led
}

// onOpening returns a disk that calls do before it opens or creates anything for the topic "new".
func onOpening(do func() error) func(vfs.FS) vfs.FS {
	return func(disk vfs.FS) vfs.FS {
		return vfs.NewFaulty(disk, func(op vfs.Op) error {
			if strings.Contains(op.Name, "new-") && (op.Kind == vfs.OpCreate || op.Kind == vfs.OpOpenReadWrite) {
				return do()
			}
			return nil
		})
	}
}

// Goal: a node that cannot get on with the metadata loses its leaders within 5 s, says so, and gets them back when the cause has ended.
func TestANodeThatIsStuckHandsOverUntilItRecovers(t *testing.T) {
	f := func(name string, stuck func(ended <-chan struct{}) error) {
		virtual.Run(t, name, func(t *testing.T) {
			var log logtest.Buffer
			ended := make(chan struct{})
			c := startWithDisk(t, &log, onOpening(func() error {
				select {
				case <-ended:
					return nil
				default:
					return stuck(ended)
				}
			}))
			client := c.Nodes[1].Client()
			client.CreateTopic("old", 3, 3)
			go client.Admin.CreateTopic(t.Context(), 3, 3, nil, "new")
			time.Sleep(5 * time.Second)
			if led := ledByFirst(t, c, "old") + ledByFirst(t, c, "new"); led > 0 || log.Count("This node cannot lead") == 0 {
				t.Errorf("it leads %d partitions, or has not said why it cannot", led)
			}
			close(ended)
			time.Sleep(10 * time.Second)
			if led := ledByFirst(t, c, "old"); led != 1 {
				t.Errorf("after its recovery it leads %d partitions", led)
			}
			c.Client(testclient.Prompt()...).WriteToEach("new", 3, "x")
		})
	}
	f("an operation hangs", func(ended <-chan struct{}) error { <-ended; return nil })
	f("it is out of file descriptors", func(<-chan struct{}) error { return syscall.EMFILE })
}

func TestANodeThatTakesLongOverALargeTopicKeepsItsLeaders(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var opened atomic.Int32
		turn := make(chan struct{}, 1)
		c := startWithDisk(t, new(logtest.Buffer), onOpening(func() error {
			turn <- struct{}{}
			time.Sleep(50 * time.Millisecond)
			opened.Add(1)
			<-turn
			return nil
		}))
		admin := c.Nodes[1].Client().Admin
		go admin.CreateTopic(t.Context(), 120, 3, nil, "new")
		time.Sleep(25 * time.Second)
		moved := slices.ContainsFunc(c.Nodes[0].Image().Topics.ByName("new").Partitions, func(p meta.Partition) bool { return p.LeaderEpoch != 0 })
		if moved || opened.Load() < 100 {
			t.Errorf("leaders have moved: %t, during %d slow operations", moved, opened.Load())
		}
	})
}

func TestALogThatCannotBeOpenedHandsOverAlone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startWithDisk(t, new(logtest.Buffer), func(disk vfs.FS) vfs.FS {
			return vfs.NewFaulty(disk, func(op vfs.Op) error {
				if strings.Contains(op.Name, "new-") && op.Kind == vfs.OpMkdirAll {
					return syscall.EACCES
				}
				return nil
			})
		}, "leader.imbalance.check.interval.seconds=5")
		client := c.Nodes[1].Client(testclient.Prompt()...)
		client.CreateTopic("old", 3, 3)
		go client.Admin.CreateTopic(t.Context(), 3, 3, nil, "new")
		for range 4 {
			time.Sleep(4 * time.Second)
			if old, closed := ledByFirst(t, c, "old"), ledByFirst(t, c, "new"); old != 1 || closed != 0 {
				t.Fatalf("it leads %d open partitions and %d closed ones", old, closed)
			}
		}
		client.WriteToEach("new", 3, "x")
	})
}

// fullDirectory says that /second has no free space while full is set.
type fullDirectory struct {
	vfs.FS
	full *atomic.Bool
}

func (d fullDirectory) Usage(dir string) (vfs.Usage, error) {
	if d.full.Load() && strings.Contains(dir, "second") {
		return vfs.Usage{TotalBytes: 100 << 30}, nil
	}
	return d.FS.Usage(dir)
}

func TestOneFullDirectoryOfTwoHandsOverOnlyItsPartitions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var full atomic.Bool
		c := startWithDisk(t, new(logtest.Buffer), func(disk vfs.FS) vfs.FS { return fullDirectory{disk, &full} },
			"log.dirs=/first,/second", "log.dir.reserve.bytes=1000000")
		client := c.Client(testclient.Prompt()...)
		client.CreateTopic("t", 24, 3)
		full.Store(true)
		for range 2 {
			time.Sleep(time.Second)
			client.WriteToEach("t", 24, "x")
		}
		if led := ledByFirst(t, c, "t"); led == 0 || led == 8 {
			t.Errorf("it leads %d of its 8 partitions", led)
		}
		full.Store(false)
		time.Sleep(5 * time.Second)
		if led := ledByFirst(t, c, "t"); led != 8 {
			t.Errorf("after its recovery it leads %d of its 8 partitions", led)
		}
	})
}
