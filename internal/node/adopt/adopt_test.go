package adopt

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/plan"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/kafkadir"
	"github.com/chronik/chronik/internal/testkit/require"
)

// world is a broker on a disk in memory, with what Kafka and its operator leave lying about.
type world struct {
	*kafka
	mem     *vfs.Mem
	before  []string // the tree as Kafka has left it
	options Options
}

func newWorld(t *testing.T, metadata string, logs ...string) *world {
	mem := vfs.NewMem()
	w := &world{kafka: newKafka(t, mem, 2, metadata, logs...), mem: mem}
	w.write(logs[0], "log-start-offset-checkpoint", "0\n1\norders 0 1\n")
	w.write(logs[0], "gone-0.e21c0494c65c488c958affebdba8f4ae-delete/"+segment0+".log", batchAt(0))
	w.write(logs[0], "orders-0/"+segment0+".log.deleted", "old")
	w.write(logs[0], "lost+found/#12", "the file system's")
	w.write(logs[0], "notes.txt", "the operator's")
	require.NoError(t, mem.Remove(filepath.Join(logs[0], "orders-0/partition.metadata")))
	volume, _ := mem.Volume("/")
	require.NoError(t, volume.Sync())
	w.before, w.options = kafkadir.Tree(t, mem, "/"), w.kafka.options(mem)
	return w
}

func (w *world) on(fs vfs.FS) Options {
	o := w.options
	o.FS = fs
	return o
}

func (w *world) adopt(fs vfs.FS) error {
	_, err := Run(w.on(fs))
	return err
}

func (w *world) undo(fs vfs.FS) error {
	o := w.on(fs)
	o.DiscardWrites = true
	_, err := Undo(o)
	return err
}

func (w *world) finish(fs vfs.FS) error {
	_, err := Finish(w.on(fs))
	return err
}

func (w *world) openNode(fs vfs.FS) (*datadir.Directories, error) {
	return datadir.Open(datadir.Options{FS: fs, Data: w.logs[0], Logs: w.logs, Node: 1, Logger: slog.New(slog.DiscardHandler)})
}

// wantAdopted checks that a node finds its partitions after a power loss.
func (w *world) wantAdopted(mem *vfs.Mem) {
	w.t.Helper()
	mem = mem.Crash()
	dirs, err := w.openNode(mem)
	require.NoError(w.t, err)
	for p := range 2 {
		dir, tp := dirs.Logs[p%len(w.logs)], model.TopicPartition{Topic: "orders", Partition: model.Partition(p)}
		path := filepath.Join(dir.Path, tp.String())
		disk := storage.NewDisk(storage.DiskOptions{FS: mem, Dir: dir.Path, Logger: slog.New(slog.DiscardHandler)})
		l, _, err := storage.Open(storage.Options{FS: mem, Disk: disk, Dir: path, TopicPartition: tp, CleanShutdown: dir.Clean})
		require.NoError(w.t, err)
		read, err := l.Read(storage.Read{From: 1, To: 2, MaxBytes: 1000})
		require.NoError(w.t, err)
		id, err := storage.ReadTopicID(mem, path)
		require.NoError(w.t, err)
		if !dir.Clean || id != ordersID || l.StartOffset() != model.Offset(1-p) || string(read.Batches) != batchAt(0) {
			w.t.Fatalf("%s: clean %v, topic %s, from %d, %q", path, dir.Clean, id, l.StartOffset(), read.Batches)
		}
	}
}

// wantKafkas checks that everything is as Kafka has left it, after a power loss.
func (w *world) wantKafkas(mem *vfs.Mem) {
	w.t.Helper()
	if got := kafkadir.Tree(w.t, mem.Crash(), "/"); !slices.Equal(got, w.before) {
		w.t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(w.before, "\n"))
	}
}

// wantSafe checks that whichever program would start finds all of its files.
func (w *world) wantSafe(mem *vfs.Mem) {
	w.t.Helper()
	if dirs, err := w.openNode(mem.Clone()); err == nil {
		dirs.Close()
		started := mem.Clone()
		require.NoError(w.t, started.SyncDir(w.logs[0])) // as a node does first
		w.wantAdopted(started)
	}
	if owner, _ := datadir.ReadOwner(mem, w.metadata); owner.Stage == datadir.Unformatted {
		w.t.Fatal("Kafka's image would format the directory")
	} else if owner.Stage == datadir.Kafka {
		got := kafkadir.Tree(w.t, mem, "/")
		if slices.ContainsFunc(w.before, func(line string) bool { return !slices.Contains(got, line) }) {
			w.t.Fatalf("Kafka would start on\n%s", strings.Join(got, "\n"))
		}
	}
}

// serve does to the directories what a node's first start does, and writes some files of its own.
func (w *world) serve() {
	require.NoError(w.t, w.mem.Remove(inventory.File.Path(w.logs[0])))
	for _, name := range []string{"__cluster_metadata-0/quorum-state", "normal-epoch-checkpoint", ".journal/0", ".ballast/0", "new-0/a", "x.1-kept/a"} {
		w.write(w.logs[0], name, "chronik's")
	}
	volume, _ := w.mem.Volume("/")
	require.NoError(w.t, volume.Sync())
}

// crashes runs an operation, and returns the disks that a kill or a power loss at each of its steps may leave.
func (w *world) crashes(syncsVolumes bool, operation func(vfs.FS) error) (all []*vfs.Mem) {
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(1, 2))
	require.NoError(w.t, operation(vfs.NewFaulty(w.mem, func(op vfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if op.Kind.Changes() { // a crash before any other finds the same
			all = append(all, w.mem.Clone(), w.mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5}))
		}
		if strings.HasPrefix(string(op.Kind), "sync") {
			all = append(all, w.mem.Crash())
		}
		if op.Kind == vfs.OpVolume && !syncsVolumes {
			return errors.ErrUnsupported
		}
		return nil
	})))
	return all
}

func forLayouts(t *testing.T, test func(w *world, syncsVolumes bool)) {
	t.Run("one directory, without syncfs", func(t *testing.T) { test(newWorld(t, "/a", "/a"), false) })
	t.Run("two, and metadata.log.dir", func(t *testing.T) { test(newWorld(t, "/m", "/a", "/b"), true) })
}

// wantBothWays checks that each disk can be adopted, and given back before or after that.
func (w *world) wantBothWays(disks []*vfs.Mem) {
	for _, mem := range disks {
		w.wantSafe(mem)
		back := mem.Clone()
		require.NoError(w.t, w.undo(back))
		w.wantKafkas(back)
		require.NoError(w.t, w.adopt(mem))
		w.wantAdopted(mem)
		require.NoError(w.t, w.undo(mem))
		w.wantKafkas(mem)
	}
}

func TestAdoptionSurvivesACrashAtEveryStep(t *testing.T) {
	forLayouts(t, func(w *world, syncsVolumes bool) {
		w.wantBothWays(append(w.crashes(syncsVolumes, w.adopt), w.mem))
	})
}

func TestUndoSurvivesACrashAtEveryStep(t *testing.T) {
	forLayouts(t, func(w *world, syncsVolumes bool) {
		require.NoError(w.t, w.adopt(w.mem))
		w.serve()
		disks := w.crashes(syncsVolumes, w.undo)
		w.wantKafkas(w.mem)
		w.wantBothWays(disks)
	})
}

// After a crash either all of Kafka's files can be given back, or Undo refuses and chronik's stay.
func TestFinishSurvivesACrashAtEveryStep(t *testing.T) {
	forLayouts(t, func(w *world, syncsVolumes bool) {
		require.NoError(w.t, w.adopt(w.mem))
		w.serve()
		for _, mem := range append(w.crashes(syncsVolumes, w.finish), w.mem) {
			back := mem.Clone()
			if err := w.undo(back); err == nil {
				w.wantKafkas(back)
			} else {
				wantRefusal(w.t, err, "the adoption was finished")
				w.wantAdopted(back)
			}
			require.NoError(w.t, w.finish(mem))
			w.wantAdopted(mem)
			left := strings.Join(kafkadir.Tree(w.t, mem.Crash(), "/"), "\n")
			if strings.Contains(left, "/.kafka/") || strings.Contains(left, finishedDir) || !strings.Contains(left, "notes.txt") {
				w.t.Fatalf("left:\n%s", left)
			}
		}
	})
}

// Together they would remove Kafka's files and chronik's.
func TestUndoAndFinishExcludeEachOther(t *testing.T) {
	w := newWorld(t, "/m", "/a", "/b")
	require.NoError(t, w.adopt(w.mem))
	w.serve()
	during := func(first, second func(vfs.FS) error) *vfs.Mem {
		mem, tried := w.mem.Clone(), false
		require.NoError(t, first(vfs.NewFaulty(mem, func(op vfs.Op) error {
			if op.Kind == vfs.OpRename && !tried {
				tried = true
				wantRefusal(t, second(mem), "another --undo or --finish")
			}
			return nil
		})))
		return mem
	}
	w.wantKafkas(during(w.undo, w.finish))
	w.wantAdopted(during(w.finish, w.undo))
}

func wantRefusal(t *testing.T, err error, texts ...string) {
	t.Helper()
	refusals, _ := errors.AsType[Refusals](err)
	for _, text := range texts {
		if !strings.Contains(refusals.Error(), text) {
			t.Errorf("want a refusal with %q, got %v", text, err)
		}
	}
}

func TestRefusalsChangeNothing(t *testing.T) {
	f := func(change func(w *world), want ...string) {
		t.Helper()
		w := newWorld(t, "/a", "/a", "/b")
		change(w)
		before := kafkadir.Tree(t, w.mem, "/")
		_, err := Check(w.options)
		wantRefusal(t, err, want...)
		wantRefusal(t, w.adopt(w.mem), want...)
		if !slices.Equal(kafkadir.Tree(t, w.mem, "/"), before) {
			t.Errorf("%q: something has changed", want)
		}
	}
	writing := func(dir, name, content string) func(*world) { return func(w *world) { w.write(dir, name, content) } }
	setting := func(variables ...string) func(*world) {
		return func(w *world) { w.options = w.kafka.options(w.mem, variables...) }
	}
	f(writing("/b", "meta.properties", "version=0\nbroker.id=1\n"), "ZooKeeper", "chronik mirror")
	f(writing("/b", "meta.properties", "version=1\nnode.id=1\ncluster.id=other\n"), "/b to cluster other")
	f(writing("/b", "orders-1/"+segment0+".log", batchAt(0)[:70]), "let it recover")
	f(writing("/a", "log-start-offset-checkpoint", "0\n2\n"), "log-start-offset-checkpoint")
	f(writing("/a", ".kafka/orders-0/a", ""), "an earlier adoption")
	f(func(w *world) { w.addPartition("/b", "orders", 0) }, "orders-0 is in both")
	f(func(w *world) { w.addPartition("/b", "__share_group_state", 3) }, "--drop-share-groups")
	f(func(w *world) { w.mem.Lock("/b/.lock") }, "/b is in use")
	f(func(w *world) { w.options.Metadata = "/nowhere" }, "--metadata: /nowhere is not a controller's")
	f(func(w *world) { w.mem.RemoveAll("/b/orders-1") }, "such as orders-1: 1. List every disk")
	f(func(w *world) {
		guarded := orders(2)
		guarded.Reader = "User:ann"
		w.broker.WriteMetadata("/a", guarded)
	}, "the cluster has ACLs")
	f(setting("CHRONIK_LOG_DIRS=/a"), "such as orders-1: 1. List every disk")
	f(setting("CHRONIK_NODE_ID=2"), "belongs to node 1")
	f(setting("CHRONIK_LOG_DIRS=/b,/a"), "/b has no __cluster_metadata-0")
	f(setting("CHRONIK_LOG_DIRS=/a,/c"), "/c has no meta.properties")
	f(setting("CHRONIK_LOG_DIR=/c", "CHRONIK_LOG_DIRS=/a,/b"), "is not one of log.dirs")
	f(func(w *world) { w.mem.Remove("/a/recovery-point-offset-checkpoint") }, "dedicated controller")
	f(func(w *world) {
		w.mem.Remove("/b/.kafka_cleanshutdown")
		w.write("/a", "orders-0/"+segment0+".log", batchAt(0)[:16]+"\x01 an old message")
		w.write("/b", "orders-1/"+segment0+".log.swap", "")
		w.write("/a", "orders-1.e21c0494c65c488c958affebdba8f4ae-future/a", "")
	}, "did not shut down cleanly", "v0 or v1", "compaction is unfinished", "an unfinished move between log directories")
}

func TestTheInventoryHasEveryLog(t *testing.T) {
	w := newWorld(t, "/a", "/a", "/b")
	w.addPartition("/b", "__share_group_state", 3)
	w.addPartition("/b", "newer", 0)
	w.write("/b", "nameless-0/"+segment0+".log", "")
	w.broker.WriteMetadata("/c", orders(3))
	require.NoError(t, w.mem.MkdirAll("/b/orders-2"))
	w.options.DropShareGroups, w.options.Metadata = true, "/c"
	r, err := Run(w.options)
	require.NoError(t, err)
	encoded, err := vfs.ReadFile(w.mem, inventory.File.Path("/a"), 1<<20)
	require.NoError(t, err)
	i, err := inventory.Decode[inventory.Inventory](encoded)
	require.NoError(t, err)
	var got []string
	for _, r := range i.Replicas {
		got = append(got, fmt.Sprint(r.Name, r.Start, r.End, r.LastEpoch))
	}
	if !slices.Equal(got, []string{"orders-0 1 2 0", "newer-0 0 2 0", "orders-1 0 2 0", "orders-2 0 0 -1"}) || i.ClusterID != clusterID {
		t.Errorf("cluster %s has %q", i.ClusterID, got)
	}
	for _, want := range []string{"share groups", "nameless-0", "deleted or stray: 1"} {
		if !strings.Contains(strings.Join(r.LeftBehind, "\n"), want) {
			t.Errorf("%q is not in %q", want, r.LeftBehind)
		}
	}
}

func TestUndoAndFinishNeedTheRightMoment(t *testing.T) {
	w := newWorld(t, "/a", "/a", "/b")
	wantRefusal(t, w.finish(w.mem), "not the data directory of an adopted node")
	require.NoError(t, w.adopt(w.mem))
	wantRefusal(t, w.finish(w.mem), "first start")
	_, err := Undo(w.on(w.mem.Clone()))
	require.NoError(t, err)
	w.serve()
	before := kafkadir.Tree(t, w.mem, "/")
	_, err = Undo(w.options)
	wantRefusal(t, err, "--discard-writes")
	for dirs, want := range map[string]string{"/a": "one of 2 directories", "/b,/a": "the same order"} {
		o := w.kafka.options(w.mem, "CHRONIK_LOG_DIRS="+dirs)
		o.DiscardWrites = true
		_, err = Undo(o)
		wantRefusal(t, err, want)
		_, err = Run(o)
		wantRefusal(t, err, want)
	}
	if !slices.Equal(kafkadir.Tree(t, w.mem, "/"), before) {
		t.Error("something has changed")
	}
	node, err := w.openNode(w.mem)
	require.NoError(t, err)
	wantRefusal(t, w.undo(w.mem), "in use")
	require.NoError(t, w.adopt(w.mem))
	kept := node.Logs[1].KeepsKafkaFiles()
	require.NoError(t, w.finish(w.mem))
	if !kept || node.Logs[1].KeepsKafkaFiles() {
		t.Errorf("Kafka's files were kept before the end: %v, and after it: %v", kept, node.Logs[1].KeepsKafkaFiles())
	}
}

// documentedEntries returns a name for each entry that the manual lists in a data directory. A directory's ends in a slash.
func documentedEntries(t *testing.T) (names []string) {
	page, err := os.ReadFile("../../../docs/internals/format.md")
	require.NoError(t, err)
	_, listing, _ := strings.Cut(string(page), "<data dir>/")
	listing, _, _ = strings.Cut(listing, "<log dir>/")
	filled := strings.NewReplacer("<topic>", "t", "<partition>", "0", "<topic id>", "id", "<uuid>", "id", "*", "id-1",
		"<recovery point>", "0", "<start>", "0", "<cleaned end>", "0")
	for _, line := range regexp.MustCompile(`(?m)^  ([^ ,]+)`).FindAllStringSubmatch(filled.Replace(listing), -1) {
		names = append(names, line[1])
	}
	return names
}

// Kafka does not start with a directory that it does not know, so Undo has to know all that a node may write.
func TestUndoRemovesEveryFileOfANode(t *testing.T) {
	w := newWorld(t, "/a", "/a")
	require.NoError(t, w.adopt(w.mem))
	w.serve()
	names := documentedEntries(t)
	if !slices.Contains(names, ".scrub") || !slices.Contains(names, "t-0.id-1-diverged/") {
		t.Fatalf("the manual's list was not understood: %q", names)
	}
	for _, name := range names {
		if _, err := w.mem.Stat(filepath.Join("/a", name)); err == nil {
			continue
		}
		if strings.HasSuffix(name, "/") {
			name += "file"
		}
		w.write("/a", name, "chronik's")
	}
	require.NoError(t, w.undo(w.mem))
	w.wantKafkas(w.mem)
}

func TestUndoKeepsTheOnlyCopy(t *testing.T) {
	w := newWorld(t, "/a", "/a", "/b")
	w.write("/b", "recovery-point-offset-checkpoint", "0\n2\norders 1 2\nelsewhere 0 2\n")
	require.NoError(t, w.adopt(w.mem))
	w.serve()
	require.NoError(t, w.mem.Rename("/b/orders-1", "/a/orders-1")) // a move between log directories
	for _, name := range []string{"/a/.kafka/__cluster_metadata-0", "/b/.kafka/orders-1"} {
		mem := w.mem.Clone()
		require.NoError(t, mem.RemoveAll(name))
		before := kafkadir.Tree(t, mem, "/")
		wantRefusal(t, w.undo(mem), filepath.Base(name), "gone")
		if !slices.Equal(kafkadir.Tree(t, mem, "/"), before) {
			t.Errorf("without %s, something has changed", name)
		}
		require.NoError(t, mem.MkdirAll(name))
		require.NoError(t, w.undo(mem))
	}
}

func TestFinishWaitsUntilTheClusterIsFounded(t *testing.T) {
	w := newWorld(t, "/a", "/a")
	require.NoError(t, w.adopt(w.mem))
	w.serve()
	store := func(p *plan.Plan) {
		encoded, err := inventory.Encode(p)
		require.NoError(t, errors.Join(err, inventory.PlanFile.Write(w.mem, "/a", encoded)))
	}
	store(&plan.Plan{Image: []byte("no node has registered")})
	wantRefusal(t, w.finish(w.mem), "first start")
	store(&plan.Plan{})
	require.NoError(t, w.finish(w.mem))
}

func TestDefaultsThatRejectMoreAreListed(t *testing.T) {
	w := newWorld(t, "/a", "/a")
	f := func(version int16, records kraft.Records, variables []string, want ...string) {
		t.Helper()
		topic := kraft.Topic{Name: "t", Partitions: []kraft.Partition{{Replicas: []model.NodeID{1, 2}}}}
		got := differences(w.kafka.options(w.mem, variables...).Config,
			&kraft.Cluster{MetadataVersion: version, Topics: []kraft.Topic{topic}, Records: records})
		if !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	minISR := func(r meta.Resource) kraft.Records {
		return kraft.Records{&meta.ConfigRecord{Resource: r, Name: "min.insync.replicas", Value: "1"}}
	}
	f(kafka4-1, nil, nil, "without min.insync.replicas, such as t: 1", "without message.timestamp.after.max.ms")
	f(kafka4-1, minISR(meta.Resource{Type: meta.TopicResource, Name: "t"}), []string{"KAFKA_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS=1"})
	f(kafka4, minISR(meta.Resource{Type: meta.BrokerResource}), nil)
}

func TestSyncsDoNotGrowWithThePartitions(t *testing.T) {
	syncs := func(partitions int) int64 {
		var n atomic.Int64
		k := newKafka(t, vfs.NewMem(), partitions, "/a", "/a")
		_, err := Run(k.options(vfs.NewFaulty(k.broker.FS, func(op vfs.Op) error {
			if strings.HasPrefix(string(op.Kind), "sync") {
				n.Add(1)
			}
			return nil
		})))
		require.NoError(t, err)
		return n.Load()
	}
	if few, many := syncs(1), syncs(100); few != many {
		t.Errorf("%d syncs for one partition, and %d for 100", few, many)
	}
}
