package fetch

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const topic, mirror = "t", "m"

var topicID = model.TopicID{1}

// node is a Service and its partitions, in memory and in virtual time. It is its own controller.
type node struct {
	*Service
	t      *testing.T
	source *source
	log    *sourceLog // of partition 0

	lock    sync.Mutex
	current *meta.Image
	newer   chan struct{}
	// refuses is a command that the controller does not answer.
	refuses string
}

// run starts a node that mirrors a source, once prepare has filled that.
func run(t *testing.T, partitions int, prepare func(*source), test func(*node)) {
	synctest.Test(t, func(t *testing.T) {
		s := &source{changed: make(chan struct{}), cluster: "theirs", id: topicID}
		for range partitions {
			s.logs = append(s.logs, new(sourceLog))
		}
		prepare(s)
		n := &node{t: t, source: s, log: s.logs[0], current: new(meta.Image), newer: make(chan struct{})}
		stop := n.start()
		defer func() {
			stop()
			pass(time.Minute) // the source's long polls end
		}()
		self, id := []model.NodeID{1}, topicID
		if s.old {
			id = model.TopicID{}
		}
		records := []meta.Record{&meta.VersionRecord{Version: meta.Newest}, &meta.TopicRecord{ID: topicID, Name: topic}}
		for p := range model.Partition(partitions) {
			records = append(records, &meta.PartitionRecord{Topic: topicID, Index: p, Replicas: self, ISR: self, Leader: 1})
		}
		n.apply(records...)
		n.do(controller.CreateMirror{Mirror: mirror, Spec: n.spec(), SourceID: "theirs"})
		n.do(controller.NoteMirror{Mirror: mirror, Notes: []note.Change{note.FirstStarts.Set(topic, []model.Offset{n.log.start})}})
		n.apply(&meta.TopicMirrorRecord{Topic: topicID, Mirror: mirror, Phase: model.MirrorFollowing, SourceID: id})
		pass(2 * time.Second)
		test(n)
	})
}

func (n *node) start() (stop func()) {
	fs, logger := vfs.NewMem(), slog.New(slog.NewTextHandler(n.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	require.NoError(n.t, vfs.MkdirAllSynced(fs, "data"))
	disk := storage.NewDisk(storage.DiskOptions{FS: fs, Dir: "data", Logger: logger, Failed: func(err error) { n.t.Error(err) }})
	set := partition.NewSet(partition.Options{
		Node: 1, FS: fs, Dir: "data", Disk: disk, Directories: []partition.Directory{{Path: "data", Name: "/data", Disk: disk}},
		Logger: logger, LagMax: time.Minute, Metadata: n, Peers: silentPeers{}, RoleChanged: func(partition.RoleChange) {},
		Maintenance: partition.Maintenance{RetentionInterval: time.Hour},
	})
	require.NoError(n.t, set.Load())
	n.Service = New(Options{
		Relay: &relay.Relay{Node: 1, Image: n.metadata, AwaitImage: n.awaitImage, Partitions: set}, Submit: n.Submit, Dir: "data", FS: fs, Logger: logger,
		Connect: func(m *meta.Mirror) (client.Options, error) {
			return client.Options{Servers: m.Spec.Source, Dial: n.source.dial, SASL: plain.Auth{User: "u", Pass: "p"}.AsMechanism()}, nil
		},
	})
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{disk.Run, set.Run, n.Run} {
		running.Go(func() { _ = run(ctx) })
	}
	return func() { cancel(); running.Wait() }
}

func (n *node) spec() model.MirrorSpec { return model.MirrorSpec{Source: []string{"source:9092"}} }

func (n *node) metadata() *meta.Image {
	n.lock.Lock()
	defer n.lock.Unlock()
	return n.current
}

func (n *node) awaitImage(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error) {
	for {
		n.lock.Lock()
		image, newer := n.current, n.newer
		n.lock.Unlock()
		if until(image) {
			return image, nil
		}
		select {
		case <-newer:
		case <-ctx.Done():
			return image, ctx.Err()
		}
	}
}

func (n *node) Newest(context.Context) (*meta.Image, error) { return n.metadata(), nil }

func (n *node) Submit(_ context.Context, command controller.Command) (any, error) {
	n.lock.Lock()
	defer n.lock.Unlock()
	if command.Name() == n.refuses {
		return nil, errors.New("no quorum")
	}
	records, result, err := command.Decide(n.current, controller.Env{NewID: model.NewUUID, Now: time.Now()})
	return result, errors.Join(err, n.applyLocked(records))
}

func (n *node) refuse(command string) {
	n.lock.Lock()
	defer n.lock.Unlock()
	n.refuses = command
}

func (n *node) applyLocked(records []meta.Record) error {
	image, delta, err := n.current.Apply(records, n.current.Index+1)
	if err == nil {
		n.Relay.Partitions.Apply(delta, image)
		n.Apply(delta, image)
		close(n.newer)
		n.current, n.newer = image, make(chan struct{})
	}
	return err
}

func (n *node) apply(records ...meta.Record) {
	n.t.Helper()
	n.lock.Lock()
	defer n.lock.Unlock()
	require.NoError(n.t, n.applyLocked(records))
}

func (n *node) do(command controller.Command) {
	n.t.Helper()
	_, err := n.Submit(n.t.Context(), command)
	require.NoError(n.t, err)
}

func (n *node) alterSpec(change func(*model.MirrorSpec)) {
	spec := n.spec()
	change(&spec)
	n.do(controller.AlterMirror{Mirror: mirror, Spec: spec})
	synctest.Wait()
}

func (n *node) pause(paused bool) { n.alterSpec(func(s *model.MirrorSpec) { s.Paused = paused }) }

// resume does to partition 0 what chronik mirror resume does with a flag, and lets the node follow.
func (n *node) resume(flag string) {
	halt := rules.Resumed(n.mirrored().Halt, flag == "--truncate", flag == "--recopy")
	n.do(controller.AlterMirroredLogs{
		Node: model.NoNode, Changes: []controller.MirroredLogChange{{Topic: topicID, Halt: &halt, SkipGap: new(flag == "--skip-gaps")}},
	})
	pass(4 * time.Second)
}

// apart changes the source while the mirror is paused for a time, and lets the node follow.
func (n *node) apart(d time.Duration, do func()) {
	spec := n.metadata().Mirrors.ByName(mirror).Spec
	n.alterSpec(func(s *model.MirrorSpec) { *s = spec; s.Paused = true })
	n.source.change(do)
	pass(d)
	n.alterSpec(func(s *model.MirrorSpec) { *s = spec })
	pass(4 * time.Second)
}

func (n *node) wantNotice(text string) {
	n.t.Helper()
	if notice := n.mirrored().Notice; !strings.Contains(notice, text) || (text == "") != (notice == "") {
		n.t.Fatalf("want a notice with %q: %q", text, notice)
	}
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// change changes the source, and lets the node follow.
func (n *node) change(do func()) {
	n.source.change(do)
	pass(3 * time.Second)
}

func (n *node) state() State                 { return n.Report(n.t.Context(), mirror)[ID{Topic: topicID}] }
func (n *node) mirrored() *model.MirroredLog { return n.metadata().Topics.ByID(topicID).MirroredOf(0) }

// wantCopy checks that each partition has the source's bytes from its start on, but for the leader epochs.
func (n *node) wantCopy() {
	n.t.Helper()
	n.source.mu.Lock()
	logs := slices.Clone(n.source.logs)
	n.source.mu.Unlock()
	states := n.Report(n.t.Context(), mirror)
	for p, l := range logs {
		state := states[ID{topicID, model.Partition(p)}]
		if !state.Verified || state.Start != l.start || state.HighWatermark != l.end || state.SourceEnd != l.end || state.Lag != 0 || state.Error != "" {
			n.t.Fatalf("partition %d should have %d to %d: %+v, %+v", p, l.start, l.end, state, n.mirrored())
		}
		for _, e := range l.entries {
			if e.next <= l.start {
				continue
			}
			ours, _, _, err := n.Relay.Partitions.Find(topicID, model.Partition(p)).Source().ReadLocal(e.next-1, l.end, 1, nil)
			theirs, upgraded := record.UpgradeFetched(e.bytes, record.Limits{})
			if err := errors.Join(err, upgraded); err != nil || !bytes.Equal(ours[:12], theirs[:12]) || !bytes.Equal(ours[16:], theirs[16:]) {
				n.t.Fatalf("partition %d differs at offset %d: %v", p, e.base, err)
			}
		}
	}
}

// wantHalt checks that partition 0 has halted, and still has its records up to an end.
func (n *node) wantHalt(reason string, end model.Offset) {
	n.t.Helper()
	if state, halt := n.state(), n.mirrored().Halt; !strings.Contains(halt, reason) || state.End != end || state.Verified || state.Error != "" {
		n.t.Fatalf("want a halt with %q at %d: %q, %+v", reason, end, halt, state)
	}
}

// silentPeers are other nodes that never answer.
type silentPeers struct{}

func (silentPeers) Send(model.NodeID, *partition.Partition, replica.Message, partition.Sender) {}
func (silentPeers) SendStartOver(model.NodeID, *partition.Partition, replica.Message, []byte)  {}
func (silentPeers) Wake(model.NodeID, *partition.Partition, partition.Due, partition.Sender)   {}
func (silentPeers) PushToFollower(model.NodeID)                                                {}
func (silentPeers) PushToLeader(model.NodeID)                                                  {}
func (silentPeers) Opened(*partition.Partition)                                                {}
func (silentPeers) Resigned(*partition.Partition)                                              {}
func (silentPeers) Forget(*partition.Partition)                                                {}
