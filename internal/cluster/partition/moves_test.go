package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

var moving = model.TopicPartition{Topic: "t"}

// runMoves runs the disks and the moves until the test ends.
func (n *node) runMoves() {
	n.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.set.normalEpochs.run(ctx) })
	for _, d := range n.set.Dirs.all {
		running.Go(func() { _ = d.Disk.Run(ctx) })
		running.Go(func() { n.set.Moves.run(ctx, d) })
	}
	n.stop = func() { cancel(); running.Wait() }
	n.t.Cleanup(n.stop)
}

// awaitMoves waits until no partition is moving.
func (n *node) awaitMoves() {
	n.t.Helper()
	for len(n.set.Moves.All()) > 0 {
		if n.t.Context().Err() != nil {
			n.t.Fatal("it moves for ever")
		}
	}
}

func other(path string) string { return map[string]string{"/a": "/b", "/b": "/a"}[path] }

func TestPartitionMovesWhileItIsUsed(t *testing.T) {
	fs := vfs.NewMem()
	n := newDisksNode(t, fs)
	n.topic("t", 1, 1)
	n.runMoves()
	p := n.partition()
	stop, stopped := make(chan struct{}), make(chan int)
	go func() {
		for i := 0; ; i++ {
			pending, err := p.Append(batch(fmt.Sprint(i)), Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch})
			if err == nil {
				err = pending.Wait(context.Background())
			}
			if err != nil {
				t.Errorf("append %d: %v", i, err)
			}
			if o := p.Offsets(); o.HighWatermark <= model.Offset(i) {
				t.Errorf("after the acknowledgement of %d: %+v", i, o)
			}
			read, err := p.Read(Read{
				From: model.Offset(i), MaxBytes: 1 << 20, MinOneBatch: true, Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch,
			})
			if err != nil || len(read.Batches) == 0 {
				t.Errorf("read at %d: %v", i, err)
			}
			select {
			case <-stop:
				stopped <- i + 1
				return
			default:
			}
		}
	}()
	for range 20 {
		to := other(p.Directory())
		require.NoError(t, n.set.Moves.AlterDirectory(moving, to))
		n.awaitMoves()
		if p.Directory() != to {
			t.Fatalf("in %s, want %s", p.Directory(), to)
		}
	}
	close(stop)
	records := <-stopped
	if o := p.Offsets(); o.End != model.Offset(records) || o.HighWatermark != o.End {
		t.Errorf("%d records, and %+v", records, o)
	}
	if a, b := directoriesWith(t, fs, "a"), directoriesWith(t, fs, "b"); len(a)+len(b) != 1 {
		t.Errorf("a has %v, b has %v", a, b)
	}
}

// A request for the directory in which a partition already is cancels its move. A partition that
// is deleted during its move is gone, with its copy.
func TestMoveEndsEarly(t *testing.T) {
	fs := vfs.NewMem()
	n := newDisksNode(t, fs)
	n.topic("t", 1, 1)
	n.apply(&meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Name: moveRate, Value: "0"}) // pauses the copy
	p := n.partition()
	home := p.Directory()
	n.append(p, AcksLeader, "x")
	n.runMoves()
	for _, end := range []func() error{
		func() error { return n.set.Moves.AlterDirectory(moving, home) },
		func() error { n.apply(&meta.RemoveTopicRecord{ID: topicID}); return nil },
	} {
		require.NoError(t, n.set.Moves.AlterDirectory(moving, other(home)))
		if moves := n.set.Moves.All(); len(moves) != 1 || moves[0].Directory != other(home) || moves[0].OffsetLag != 1 {
			t.Errorf("moves: %+v", moves)
		}
		require.NoError(t, end())
		n.awaitMoves()
		if p.Directory() != home {
			t.Errorf("in %s", p.Directory())
		}
	}
	n.stop()
	for _, d := range n.set.Dirs.all {
		if int(d.partitions.Load()) != 0 {
			t.Errorf("%s holds %d", d.Name, int(d.partitions.Load()))
		}
	}
}

// A future replica that is about to replace the current one does so. A request for another directory at that moment
// starts a new move from there.
func TestMoveIsRedirectedWhileItsCopyTakesOver(t *testing.T) {
	for _, turns := range []string{"", "home", "home away", "home away home", "away"} {
		fs := vfs.NewMem()
		n := newDisksNode(t, fs)
		n.topic("t", 1, 1)
		p := n.partition()
		n.append(p, AcksLeader, "x")
		at := map[string]string{"home": p.Directory(), "away": other(p.Directory())}
		n.runMoves()
		p.Streams.receiving.Lock() // holds the copy up
		asked := strings.Fields("away " + turns)
		for i, where := range asked {
			require.NoError(t, n.set.Moves.AlterDirectory(moving, at[where]))
			for taking := i > 0; !taking; {
				n.set.Moves.mu.Lock()
				taking = len(n.set.Moves.takingOver) > 0
				n.set.Moves.mu.Unlock()
			}
		}
		p.Streams.receiving.Unlock()
		n.awaitMoves()
		p.moving.Lock() // a move that has been cancelled too late is none of Moves
		last := at[asked[len(asked)-1]]
		if p.Directory() != last {
			t.Errorf("asked for %v, in %s, want %s", asked, p.Directory(), last)
		}
		p.moving.Unlock()
		n.stop()
		for path, names := range map[string][]string{"/a": directoriesWith(t, fs, "a"), "/b": directoriesWith(t, fs, "b")} {
			if path == last != slices.Contains(names, "t-0") || len(n.set.Moves.takingOver) > 0 {
				t.Errorf("asked for %v: %s has %v, taking is %v", asked, path, names, n.set.Moves.takingOver)
			}
		}
		for _, d := range n.set.Dirs.all {
			if want := map[bool]int{true: 1}[d.Name == last]; int(d.partitions.Load()) != want {
				t.Errorf("asked for %v: %s holds %d, want %d", asked, d.Name, int(d.partitions.Load()), want)
			}
		}
	}
}

// A new partition begins in the directory that was asked for before.
func TestDirectoryIsRememberedForAFuturePartition(t *testing.T) {
	n := newDisksNode(t, vfs.NewMem())
	for _, name := range []string{"/b", "/b", "/a"} {
		if err := n.set.Moves.AlterDirectory(moving, name); !errors.Is(err, ErrNoLocalReplica) {
			t.Fatal(err)
		}
	}
	if err := n.set.Moves.AlterDirectory(moving, "/c"); !errors.Is(err, ErrNoSuchDirectory) {
		t.Fatal(err)
	}
	if err := n.set.Moves.AlterDirectory(moving, "/b/"); !errors.Is(err, ErrNoLocalReplica) {
		t.Fatal(err)
	}
	n.topic("t", 1, 1)
	if got := n.partition().Directory(); got != "/b" {
		t.Errorf("begun in %s", got)
	}
}

// The next start cleans up after an interrupted move, at each of its stages.
func TestStartAfterAMoveThatWasCutShort(t *testing.T) {
	for _, took := range []bool{false, true} {
		fs := vfs.NewMem()
		n := newDisksNode(t, fs)
		n.topic("t", 1, 1)
		home := n.partition().Directory()
		to := other(home)
		n.append(n.partition(), AcksLeader, "x")
		require.NoError(t, n.set.Close())
		require.NoError(t, vfs.WriteFileAtomically(fs, home[1:]+"/"+storage.RecoveryPointFile, []byte("0\n1\nt 0 1\n")))
		dir := to[1:] + "/t-0.d41d8cd98f00b204e9800998ecf8427e-future"
		if took {
			dir = to[1:] + "/t-0"
		}
		require.NoError(t, errors.Join(vfs.MkdirAllSynced(fs, dir), storage.WriteTopicID(fs, dir, model.UUID{1})))
		if took {
			require.NoError(t, vfs.WriteFileAtomically(fs, dir+"/.moved", nil))
		}
		again := newDisksNode(t, fs)
		require.NoError(t, again.set.Load())
		again.topic("t", 1, 1)
		again.runMoves()
		again.awaitMoves()
		if got := again.partition().Directory(); got != to {
			t.Errorf("took over %t: in %s, want %s", took, got, to)
		}
		if got := directoriesWith(t, fs, home[1:]); len(got) > 0 {
			t.Errorf("took over %t: %v is left", took, got)
		}
		if points, err := storage.ReadOffsetFile(fs, home[1:], storage.RecoveryPointFile); err != nil || points[moving] > 0 {
			t.Errorf("took over %t: the old directory still expects %v: %v", took, points, err)
		}
	}
}

// A full target disk ends the move, but takes neither the partition nor the node offline.
func TestDiskWithoutRoomForACopy(t *testing.T) {
	mem := vfs.NewMem()
	var full atomic.Pointer[string] // the directory of which the disk is full
	n := newDisksNode(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if dir := full.Load(); dir != nil && strings.HasPrefix(op.Name, *dir) &&
			op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, ".log") {
			return syscall.ENOSPC
		}
		return nil
	}))
	n.topic("t", 1, 1)
	p := n.partition()
	n.runMoves()
	n.produce(p, AcksAll, "x")
	home := p.Directory()
	dir := other(home)[1:]
	full.Store(&dir)
	require.NoError(t, n.set.Moves.AlterDirectory(moving, other(home)))
	n.awaitMoves()
	if p.Directory() != home {
		t.Errorf("in %s", p.Directory())
	}
	n.produce(p, AcksAll, "y")
}
