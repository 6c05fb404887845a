package plan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest/manifesttest"
)

var withACLs = []string{"authorizer.class.name=" + settings.StandardAuthorizer, "super.users=User:ANONYMOUS", "offsets.topic.num.partitions=1"}

func parse(t *testing.T, text string) manifest.Objects {
	t.Helper()
	all, err := manifest.Read([]string{"-"}, manifest.Options{In: strings.NewReader(text)})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return all
}

// countedConn tells of each request. It sends nothing once that fails, as a process that is killed.
type countedConn struct {
	net.Conn
	request func() error
}

func (c countedConn) Write(b []byte) (int, error) {
	if err := c.request(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func newTarget(t *testing.T, address string, request func() error) *Target {
	c, err := client.New(client.Options{Servers: []string{address}, Timeout: time.Minute,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return countedConn{conn, request}, err
		}})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return &Target{
		Cluster: c, Registry: schemaclient.Over(c), Timeout: time.Minute, Caller: "User:ANONYMOUS",
		Password: func(*manifest.Object) (string, error) { return "a long password", nil },
	}
}

func unlimited() error { return nil }

func (t *Target) makeAndApply(ctx context.Context, declared manifest.Objects) error {
	p, err := t.Make(ctx, declared)
	if err != nil {
		return err
	}
	return t.Apply(ctx, p, func() {})
}

// applyUntilKilled lets a run make its plan, and send some requests after that. It reports whether the run has needed more.
func applyUntilKilled(t *testing.T, address string, declared manifest.Objects, requests int32) (killed bool) {
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	var left atomic.Int32
	left.Store(1 << 30)
	target := newTarget(t, address, func() error {
		if left.Add(-1) < 0 {
			kill()
		}
		return ctx.Err()
	})
	defer target.Cluster.Close()
	p, err := target.Make(ctx, declared)
	require.NoError(t, err)
	left.Store(requests)
	if err := target.Apply(ctx, p, func() {}); ctx.Err() == nil {
		require.NoError(t, err)
	}
	return ctx.Err() != nil
}

// After each file the cluster has what all files so far have declared, and nothing else.
func TestRandomFilesConvergeAlsoAfterAKilledRun(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, withACLs...)
	seed, rounds := uint64(1), 6
	if require.Long() {
		seed, rounds = rand.Uint64(), 24
	}
	t.Logf("seed %d", seed)
	g := manifesttest.Generator{Rand: rand.New(rand.NewPCG(seed, 0)), Nodes: 3}
	expected, kills := manifest.Objects{}, 0
	for round := range rounds {
		text := g.Next()
		declared, address := parse(t, text), cluster.Nodes[round%3].Addr
		if round%2 == 1 && applyUntilKilled(t, address, declared, int32(g.Rand.IntN(3*round))) {
			kills++
		}
		target := newTarget(t, address, unlimited)
		outdated, err := target.Make(t.Context(), declared)
		if err == nil {
			err = target.makeAndApply(t.Context(), declared)
		}
		if err == nil && round%4 == 2 { // a killed run's requests may arrive after the next one has made its plan
			err = errors.Join(target.check(t.Context(), outdated), target.Apply(t.Context(), outdated, func() {}))
		}
		if err != nil {
			t.Fatalf("round %d: %v\n%s", round, err, text)
		}
		maps.Copy(expected, declared)
		exported, err := target.Export(t.Context(), Selection{})
		require.NoError(t, err)
		if got, want := describeAll(exported.Objects), describeAll(expected); !slices.Equal(got, want) {
			t.Fatalf("round %d: the cluster has\n%s\nand not\n%s", round, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		var file bytes.Buffer
		require.NoError(t, manifest.Write(&file, exported.Objects))
		for _, text := range []string{text, file.String()} {
			if p, err := target.Make(t.Context(), parse(t, text)); err != nil || len(p.Steps) > 0 {
				t.Fatalf("round %d: error %v, plan %+v, for\n%s", round, err, p, text)
			}
		}
	}
	if kills == 0 {
		t.Error("no run was killed")
	}
}

// describeAll has a line for each object that exists. It leaves out what a file leaves open, and how it spells values.
func describeAll(all manifest.Objects) (lines []string) {
	for _, o := range all.Of() {
		values := map[string]string{}
		for name, value := range o.Settings {
			values[name] = canonical(o.Kind, name, value)
		}
		switch {
		case o.Absent:
		case o.Kind == manifest.User:
			lines = append(lines, o.Key.String())
		case o.Kind == manifest.Topic || len(values)+len(o.Bindings) > 0:
			lines = append(lines, fmt.Sprint(o.Key, o.Partitions, o.Replicas, values, o.Bindings, strings.Count(o.Schema.Text, "default")))
		}
	}
	return lines
}

func TestNewPartitionsLoseTheirReplicasToo(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3})
	target := newTarget(t, cluster.Nodes[0].Addr, unlimited)
	for i := range 4 {
		require.NoError(t, target.makeAndApply(t.Context(), parse(t, fmt.Sprintf("topics: {up%d: {replicas: 1}, down%[1]d: {replicas: 2}}", i))))
		declared := parse(t, fmt.Sprintf("topics: {up%d: {replicas: 2}, down%[1]d: {partitions: 2, replicas: 1}}", i))
		p, err := target.Make(t.Context(), declared)
		require.NoError(t, err)
		for range 2 { // every step can be repeated
			require.NoError(t, target.Apply(t.Context(), p, func() {}))
		}
	}
}

func TestRequestsAreBatchedAndSplit(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), withACLs...)
	var requests atomic.Int32
	target := newTarget(t, b.Addr, func() error { requests.Add(1); return nil })
	var text strings.Builder
	text.WriteString("topics:\n")
	for i := range topicsMax + 1 {
		fmt.Fprintf(&text, "  t%d: {partitions: 1, settings: {retention.ms: 1d}}\n", i)
	}
	text.WriteString("acls:\n  alice:\n")
	for i := range 5100 { // a request may have 10,000
		fmt.Fprintf(&text, "    - {allow: [read, write], topic: t%d}\n", i)
	}
	declared := parse(t, text.String())
	require.NoError(t, target.makeAndApply(t.Context(), declared))
	requests.Store(0)
	if p, err := target.Make(t.Context(), declared); err != nil || len(p.Steps) > 0 || requests.Load() > 10 {
		t.Errorf("error %v, and %d requests", err, requests.Load())
	}
	require.NoError(t, target.makeAndApply(t.Context(), parse(t, "acls: {alice: []}")))
	if left := b.Image().ACLs.Len(); left != 0 {
		t.Errorf("%d ACLs are left", left)
	}
}

func TestATopicThatIsCreatedAgainAfterThePlanIsNotDeleted(t *testing.T) {
	t.Parallel()
	target := newTarget(t, brokertest.Start(t, t.TempDir()).Addr, unlimited)
	present, absent := parse(t, "topics: {t: {}}"), parse(t, "topics: {t: {absent: true}}")
	require.NoError(t, target.makeAndApply(t.Context(), present))
	p, err := target.Make(t.Context(), absent)
	require.NoError(t, errors.Join(err, target.makeAndApply(t.Context(), absent), target.makeAndApply(t.Context(), present)))
	target.Timeout = 100 * time.Millisecond
	if err := target.Apply(t.Context(), p, func() {}); err == nil {
		t.Error("apply has succeeded")
	}
	_, err = target.Cluster.ExistingTopics(t.Context(), "t")
	require.NoError(t, err)
}

func TestAConsumerSeesNoErrorWhileItsACLsAreRewritten(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), withACLs[0], "allow.everyone.if.no.acl.found=true")
	target := newTarget(t, b.Addr, unlimited)
	grant := func(rule string) {
		require.NoError(t, target.makeAndApply(t.Context(), parse(t,
			"topics: {orders: {}}\nacls: {other: [{allow: read, topic: '*'}], ANONYMOUS: [{allow: all, cluster: true}, {allow: describe_configs, topic: '*'}, "+rule+"]}")))
	}
	grant("{allow: read, topic: orders}")
	ctx, stop := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	reading.Go(func() {
		request := kmsg.NewPtrFetchRequest()
		request.Topics = []kmsg.FetchRequestTopic{{
			TopicID: b.Image().Topics.ByName("orders").ID, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()},
		}}
		for consumer := brokertest.Client(t, b.Addr).SeedBrokers()[0]; ctx.Err() == nil; {
			if r, err := request.RequestWith(t.Context(), consumer); err != nil || r.Topics[0].Partitions[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
				t.Errorf("the fetch has failed: %v, %+v", err, r)
				return
			}
		}
	})
	defer reading.Wait()
	defer stop()
	for range 10 {
		grant("{allow: consumer, topic: ord, pattern: prefixed}")
		grant("{allow: read, topic: orders}")
	}
}

func TestWhatAMirrorManagesIsLeftToIt(t *testing.T) {
	t.Parallel()
	source, b := brokertest.Start(t, t.TempDir(), withACLs...), brokertest.Start(t, t.TempDir(), withACLs...)
	require.NoError(t, newTarget(t, source.Addr, unlimited).makeAndApply(t.Context(), parse(t,
		"topics: {copied: {}}\nacls: {alice: [{allow: read, topic: copied}]}\nschemas: {copied-value: {text: '\"int\"'}}")))
	mirrors := b.Mirror("dr", source, model.MirrorSpec{})
	target := newTarget(t, b.Addr, unlimited)
	require.Until(t, "the topic and its ACL are copied", func() bool { return b.Image().Topics.ByName("copied") != nil && b.Image().ACLs.Len() > 0 })
	require.Until(t, "the registry follows the source's", func() bool {
		status, err := mirrors.Status(t.Context(), "dr")
		require.NoError(t, err)
		return status.Schemas != nil
	})
	for _, file := range []string{"topics: {copied: {absent: true}}", "acls: {alice: []}", `schemas: {other: {text: '"long"'}}`} {
		if _, err := target.Make(t.Context(), parse(t, file)); err == nil || !strings.Contains(err.Error(), ": the mirror dr manages") {
			t.Errorf("%s: %v", file, err)
		}
	}
	require.NoError(t, target.makeAndApply(t.Context(), parse(t, "topics: {own: {}}\nacls: {bob: [{allow: read, topic: own}]}")))
}
