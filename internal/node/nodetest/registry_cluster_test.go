package nodetest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func startRegistryCluster(t *testing.T, settings ...string) *brokertest.Cluster {
	t.Parallel()
	return brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, settings...)
}

// The first write also creates the topic, of which the other nodes may not know yet. Two nodes forward the caller.
func TestEveryNodeReadsWhatAnyHasAcknowledged(t *testing.T) {
	c := startRegistryCluster(t, securedRegistry()...)
	var users, anns []registryUser
	for _, b := range c.Nodes {
		users, anns = append(users, registryUserOf(t, b.Addr, asRegistryUser("root"))), append(anns, registryUserOf(t, b.Addr, asRegistryUser("ann")))
	}
	for id := 1; id <= 6; id++ {
		doc := strings.Repeat("x", id*100_000)
		users[id%3].gets("POST /subjects/s/versions "+avroSchema("", fmt.Sprintf(`{"name":"a","type":"int","doc":%q}`, doc)), fmt.Sprintf(`{"id":%d}`, id))
		for _, u := range users {
			u.gets("GET /subjects/s/versions/latest", fmt.Sprintf(`{"subject":"s","version":%d,…`, id))
			u.gets(fmt.Sprint("GET /schemas/ids/", id), "…"+doc)
		}
	}
	users[0].gets("DELETE /subjects/s/versions/latest", "6")
	for _, ann := range anns {
		ann.fails("GET /schemas/ids/1", rest.Forbidden)
	}
	grantOnly(t, c.Nodes[0].Client(asRegistryUser("root")), grantInRegistry{acl.Read, "s"})
	for _, ann := range anns {
		ann.gets("GET /subjects/s/versions", "[1,2,3,4,5]")
		ann.gets("GET /schemas", `…"version":5`)
	}
}

// Writers register distinct schemas while each node is restarted in turn, the leader among them.
func TestNoIDIsGivenTwiceThroughChangesOfLeader(t *testing.T) {
	c := startRegistryCluster(t)
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	var subjects sync.Map // by id
	progress := make(chan struct{})
	startWriters := func(round int, through *brokertest.Broker) {
		transport := schemaclient.Over(through.Client())
		for w := range 2 {
			writers.Go(func() {
				for i := 0; ctx.Err() == nil; i++ {
					name := fmt.Sprintf("n%d_%d_%d", round, w, i)
					s := rest.Schema{Text: fmt.Sprintf(`{"type":"fixed","name":%q,"size":1}`, name)}
					s, err := rest.Call[rest.Schema](ctx, transport, "POST", "/subjects/"+name+"/versions", s)
					if err != nil {
						continue
					}
					if other, taken := subjects.LoadOrStore(s.ID, name); taken {
						t.Errorf("%s and %s have id %d", other, name, s.ID)
					}
					select {
					case progress <- struct{}{}:
					default:
					}
				}
			})
		}
	}
	await := func() {
		for deadline, n := brokertest.Context(t), 0; n < 10; n++ {
			select {
			case <-progress:
			case <-deadline.Done():
				t.Fatal("nothing is registered")
			}
		}
	}
	for id := 1; id <= 3; id++ {
		startWriters(id, c.Nodes[id%3])
		await()
		c.Stop(id)
		await()
		c.Start(id)
	}
	stop()
	writers.Wait()
	for _, b := range c.Nodes {
		var all []rest.Schema
		require.NoError(t, json.Unmarshal(registryUserOf(t, b.Addr).ask("GET /schemas").Body, &all))
		listed := map[any]any{}
		for _, s := range all {
			listed[s.ID] = s.Subject
		}
		for id, subject := range subjects.Range {
			if listed[id] != subject || len(listed) != len(all) {
				t.Fatalf("id %d is that of %v, not of %s; %d versions have %d ids", id, listed[id], subject, len(all), len(listed))
			}
		}
	}
}
