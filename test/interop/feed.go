package interop

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/nodes/cluster"
	"github.com/chronik/chronik/internal/nodes/command"
)

// built are programs of ours that suites have compiled.
type built struct {
	transactor, streams, connector, toolbox, members string // directories of Java's classes
	golang, securedGolang, membersGolang             string
}

// beside gives programs a directory, and says of those that have ended by themselves that they
// have, where a check fails.
func (o *ownCluster) beside(run func(programs *cluster.Cluster)) {
	programs, err := cluster.Bare()
	if err != nil {
		o.check("a directory", func(c *check) { c.NoError(err) })
		return
	}
	defer programs.Close(o.broker.options.keep)
	nodes := o.Explain
	o.Explain = func() error { return errors.Join(nodes(), programs.Gone()) }
	run(programs)
	o.Explain = nodes
}

// feed gives numbers to whatever reads them, some at a time, until it is ended.
type feed struct {
	stop   func()
	ended  chan struct{}
	given  atomic.Int64
	failed error
}

// feedSize numbers are given at a time, every feedInterval.
const feedSize, feedInterval = 20, 50 * time.Millisecond

func feeding(give func(first, last int) error) *feed {
	stop := make(chan struct{})
	f := &feed{stop: sync.OnceFunc(func() { close(stop) }), ended: make(chan struct{})}
	go func() {
		defer close(f.ended)
		again := time.NewTicker(feedInterval)
		defer again.Stop()
		for f.failed == nil {
			select {
			case <-stop:
				return
			case <-again.C:
				given := int(f.given.Load())
				f.failed = give(given+1, given+feedSize)
				f.given.Add(feedSize)
			}
		}
	}()
	return f
}

// end returns how many numbers were given.
func (f *feed) end() (total int, err error) {
	f.stop()
	<-f.ended
	return int(f.given.Load()), f.failed
}

// later is a count that is reached by what is given from now on.
func (f *feed) later() int { return int(f.given.Load()) + 5*feedSize }

// committed are the lines that kcat makes of a topic's records that are committed. Nothing is
// written meanwhile, or it would not come to the end.
func (c *check) committed(topic, format string) string {
	return c.kcat("", "-C", "-t", topic, "-o", "beginning", "-e", "-q", "-X", "isolation.level=read_committed", "-f", format+`\n`)
}

// reaches waits until so many records of a topic are committed.
func (c *check) reaches(topic string, count int) {
	c.Exec(line{
		Name: fmt.Sprintf("%d records of %s", count, topic), Limit: 2 * time.Minute,
		Args: []string{
			c.tools.kcat, "-b", c.broker.addr, "-C", "-t", topic, "-o", "beginning", "-c", fmt.Sprint(count), "-q",
			"-X", "isolation.level=read_committed", "-f", ".",
		},
	})
}

// sends has kcat write lines to a topic, while a check does something else.
func (s *suiteRun) sends(topic, lines string, args ...string) error {
	all := append([]string{s.tools.kcat, "-b", s.broker.addr, "-P", "-t", topic, "-X", "topic.request.required.acks=-1"}, args...)
	return command.Succeed(s.Ctx, line{Args: all, Stdin: lines})
}
