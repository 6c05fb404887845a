package comparison

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// fakes is the state that fake systems share: the calls made to them, and the call that fails.
type fakes struct {
	events []string
	open   int // clusters
	fail   string
}

// fakeSystem is a system whose results follow from its speed and from the number of its turns.
type fakeSystem struct {
	*fakes
	name     string
	speed    float64
	synced   bool
	jit      bool
	noDisk   bool // its directories are on no block device
	role     report.Role
	compiled time.Duration
	turns    int
}

func (s *fakeSystem) Describe(context.Context) (report.System, error) {
	return report.System{Name: s.name, Version: "1", Synced: s.synced, JIT: s.jit, Role: s.role}, s.did("describe")
}

func (s *fakeSystem) Cluster(context.Context, Layout) (Cluster, error) {
	if s.open != 0 {
		return nil, errors.New("another cluster is open")
	}
	if err := s.did("cluster"); err != nil {
		return nil, err
	}
	s.turns++
	s.open++
	return &fakeCluster{fakeSystem: s}, nil
}

func (s *fakeSystem) Node(_ context.Context, security Security) (Node, error) {
	if err := s.did(fmt.Sprint("node ", security)); err != nil {
		return nil, err
	}
	s.open++
	s.turns = 1
	return fakeNode{&fakeCluster{fakeSystem: s}, security}, nil
}

type fakeNode struct {
	*fakeCluster
	security Security
}

func (n fakeNode) CommandConfig() string      { return n.security.String() }
func (n fakeNode) Sync(context.Context) error { return n.did("sync") }

var errFake = errors.New("as planned")

func (s *fakeSystem) did(what string) error {
	event := s.name + " " + what
	s.events = append(s.events, event)
	if event == s.fail {
		return errFake
	}
	return nil
}

type fakeCluster struct {
	*fakeSystem
	losses  int
	samples int
}

func (c *fakeCluster) Bootstrap() []string { return []string{c.name} }

func (c *fakeCluster) Start(context.Context) (time.Duration, error) {
	return time.Duration(float64(c.turns) * float64(time.Second) / c.speed), c.did("start")
}

func (c *fakeCluster) Usage() (Usage, error) {
	c.samples++
	return Usage{ResidentBytes: int64(c.turns) * 1e7, DiskCounted: !c.noDisk, Compiled: c.compiled}, nil
}

func (c *fakeCluster) DropCaches(context.Context) error { return c.did("settle") }

func (c *fakeCluster) DeleteTopic(_ context.Context, topic string) error {
	return c.did("delete " + topic)
}

func (c *fakeCluster) LimitDisk(writes int) error { return c.did(fmt.Sprint("limit ", writes)) }

func (c *fakeCluster) LoseLeader(context.Context, Loss) (time.Duration, error) {
	c.losses++
	return time.Duration(c.losses) * time.Second, c.did("lose")
}

// ProbeDisk has one slow sync during the fake load's measured time, and a slower one before it.
func (c *fakeCluster) ProbeDisk(ctx context.Context) ([]DiskSync, error) {
	<-ctx.Done()
	now := time.Now()
	return []DiskSync{{now.Add(-time.Hour), time.Second}, {now, time.Millisecond}, {now, 30 * time.Millisecond}}, nil
}

func (c *fakeCluster) Close() error {
	c.open--
	return c.did("close")
}

// load returns a Load that makes up the result of the system that it is pointed at.
func (f *fakes) load(systems ...*fakeSystem) Load {
	return func(_ context.Context, bootstrap []string, s Shape) (result.Result, error) {
		for _, system := range systems {
			if system.name != bootstrap[0] {
				continue
			}
			side := result.Side{Name: "produce", Records: int64(1000 * system.speed * float64(system.turns)), Bytes: 1e6}
			side.Records = max(side.Records, int64(10*s.Rate))
			side.Latency = result.Latency{P50: 1 / system.speed, P99: 10 / system.speed, P999: 20, Max: 100}
			side.Over = []result.Point{{P99: 5}, {P99: 70}, {P99: 6}}
			return result.Result{Name: "produce", Started: time.Now(), Seconds: 10, Sides: []result.Side{side, side}},
				system.did(fmt.Sprint("load ", s.Topic))
		}
		return result.Result{}, errors.New("nobody is there")
	}
}
