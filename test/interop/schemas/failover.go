package schemas

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// registrar is a client that registers new schemas, one after the other.
type registrar struct {
	name  string
	count atomic.Int64
	last  atomic.Value // the text of the last error
	// acknowledged belongs to the goroutine of run, until that ends.
	acknowledged []sr.SubjectSchema
}

// run goes on after an error, with another schema. The one that has failed may or may not be stored.
func (g *registrar) run(ctx context.Context, register func(subject, text string) (int, error)) {
	for n := 0; retry.Sleep(ctx, 10*time.Millisecond) == nil; n++ {
		subject := fmt.Sprint("failover_", g.name, n)
		text := fmt.Sprintf(`{"type":"fixed","name":%q,"size":1}`, subject)
		id, err := register(subject, text)
		if err != nil {
			g.last.Store(err.Error())
			continue
		}
		g.acknowledged = append(g.acknowledged, sr.SubjectSchema{Subject: subject, ID: id, Schema: sr.Schema{Schema: text}})
		g.count.Add(1)
	}
}

func (r *registryCluster) failsOver(c *harness.Check) {
	ctx, stop := context.WithCancel(c.Ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	registrars := []*registrar{{name: python}, {name: javaScript}, {name: java}, {name: "Go"}}
	for _, g := range registrars {
		running.Go(func() {
			g.run(ctx, func(subject, text string) (int, error) {
				if r.clients[g.name] == nil {
					return r.registry.RegisterSchema(ctx, subject, sr.Schema{Schema: text}, -1, -1)
				}
				id, err := r.ask(g.name, "register", subject, text)
				if err != nil {
					return 0, err
				}
				return strconv.Atoi(id)
			})
		})
	}
	awaitProgress := func() {
		for _, g := range registrars {
			want := g.count.Load() + 5
			c.Within(clientproc.AnswerTimeout, 10*time.Millisecond, func() error {
				return harness.ErrorUnless(g.count.Load() >= want, "%s is stuck: %v", g.name, g.last.Load())
			})
		}
	}
	for range 2 {
		awaitProgress()
		leader := r.AwaitFullISR(c, harness.SchemasTopic).Leader
		c.NoError(r.Node(leader).Kill())
		awaitProgress()
		c.NoError(r.Start(c.Ctx, leader))
	}
	stop()
	running.Wait()
	r.AwaitFullISR(c, harness.SchemasTopic)
	for _, url := range r.urls {
		hasAcknowledged(c, url, registrars)
	}
}

// hasAcknowledged checks that a node lists what was acknowledged, and no id twice.
func hasAcknowledged(c *harness.Check, url string, registrars []*registrar) {
	node, err := newRegistryClient(url)
	c.NoError(err)
	var all []sr.SubjectSchema
	c.Eventually(func() error {
		all, err = node.AllSchemas(c.Ctx)
		return err
	})
	texts, ids := map[int]string{}, map[string]int{}
	for _, s := range all {
		if other, taken := texts[s.ID]; taken && other != s.Schema.Schema {
			c.Failf("%s and %s have the id %d", other, s.Schema.Schema, s.ID)
		}
		texts[s.ID], ids[s.Subject] = s.Schema.Schema, s.ID
	}
	for _, g := range registrars {
		for _, s := range g.acknowledged {
			c.Equal("the id of "+s.Subject, ids[s.Subject], s.ID)
			c.Equal("the text of "+s.Subject, texts[s.ID], s.Schema.Schema)
		}
	}
}
