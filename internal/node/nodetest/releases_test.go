package nodetest_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/fixture"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup"
)

// This build opens the data of each release in the changelog, reports what that release has reported, and writes on.
func TestTheDataOfEveryReleaseOpens(t *testing.T) {
	t.Parallel()
	const root = "../../../"
	changelog, err := os.ReadFile(root + "CHANGELOG.md")
	require.NoError(t, err)
	headings := regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)(?:\s|$)`).FindAllSubmatch(changelog, -1)
	archives, err := filepath.Glob(root + fixture.Path("*"))
	require.NoError(t, err)
	if len(archives) > len(headings) || len(headings) == 0 {
		t.Errorf("the changelog has %d releases, and there are the fixtures %v", len(headings), archives)
	}
	for _, heading := range headings {
		version := string(heading[1])
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			packed, err := os.ReadFile(root + fixture.Path(version))
			if err != nil {
				t.Fatalf("release %s has no fixture, so run make fixture COMMIT=<its commit>: %v", version, err)
			}
			files, err := fixture.Unpack(packed)
			require.NoError(t, err)
			for _, shape := range fixture.Shapes() {
				d := storedBy(t, version, files, shape)
				virtual.Run(t, shape.String(), d.opens)
				if shape.HasBackup() && d.release >= fixture.WithTransactions {
					t.Run(shape.String()+" backup", d.restoresBackup)
				}
				if shape.Nodes == 1 && d.release >= fixture.WithBuckets {
					virtual.Run(t, shape.String()+" restore point", d.restoresBucket)
				}
			}
		})
	}
}

// A follower of 0.3 that is killed soon after DeleteRecords has not saved the new start. The deletion holds, whichever replicas know it.
func TestADeletionHoldsThatNotAllReplicasOfAnOldReleaseHaveSaved(t *testing.T) {
	t.Parallel()
	require.NotShort(t)
	packed, err := os.ReadFile("../../../" + fixture.Path("0.3.0"))
	require.NoError(t, err)
	for _, unsaved := range [][]int{{1}, {2}, {3}, {1, 2}, {1, 3}, {2, 3}} {
		files, err := fixture.Unpack(packed)
		require.NoError(t, err)
		d := storedBy(t, "0.3.0", files, fixture.Shape{Nodes: 3, Killed: true})
		for _, id := range unsaved {
			file := files[path.Join(d.shape.String(), fixture.NodeDir(id), storage.LogStartFile)]
			require.Equal(t, bytes.Contains(file.Data, []byte("trimmed 0 2\n")), true)
			file.Data = []byte("0\n0\n")
		}
		virtual.Run(t, fmt.Sprint("not saved by ", unsaved), d.opens)
		if len(unsaved) == 2 {
			virtual.Run(t, fmt.Sprint("not saved by ", unsaved, ", which start first"), func(t *testing.T) { d.opensWithALateNode(t, unsaved) })
		}
	}
}

// opensWithALateNode starts two nodes, and the third when it has left the ISR. All then agree on the start of the topic "trimmed".
func (d *releaseData) opensWithALateNode(t *testing.T, early []int) {
	d.catchUp()
	c := virtual.NewCluster(t, brokertest.StrictLogger(t), nil)
	for i := range c.Nodes {
		c.Nodes[i], c.Settings[i] = &virtual.Node{Disk: d.disk(t, fixture.NodeDir(i+1))}, d.settingsOf(i+1)
	}
	c.Start(early...)
	first := c.Nodes[early[0]-1]
	first.Client().Write("trimmed", "f")
	trimmed := func() *meta.Topic { return first.Image().Topics.ByName("trimmed") }
	require.Until(t, "the late node has left the ISR", func() bool { return len(trimmed().Partitions[0].ISR) == 2 })
	c.Start(1 + 2 + 3 - early[0] - early[1])
	require.Until(t, "the deletion holds", func() bool { return trimmed().StartOf(0) == 2 && len(trimmed().Partitions[0].ISR) == 3 })
}

// releaseData is the data of one shape in a release's fixture.
type releaseData struct {
	fixture.Cluster
	release fixture.Release
	shape   fixture.Shape
	files   fixture.Files // of all shapes
}

func storedBy(t *testing.T, version string, files fixture.Files, shape fixture.Shape) *releaseData {
	t.Helper()
	release, err := fixture.ReleaseOf(version)
	require.NoError(t, err)
	d := &releaseData{release: release, shape: shape, files: files}
	text, err := fs.ReadFile(files, path.Join(shape.String(), fixture.ClusterFile))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &d.Cluster))
	return d
}

// each visits all files and directories below a folder, by their paths from there.
func (d *releaseData) each(t *testing.T, folder string, visit func(name string, isDir bool, data []byte) error) {
	t.Helper()
	top := path.Join(d.shape.String(), folder)
	require.NoError(t, fs.WalkDir(d.files, top, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return visit(strings.TrimPrefix(name[len(top):], "/"), entry.IsDir(), d.files[name].Data)
	}))
}

// disk returns a new disk that has a folder as its data directory.
func (d *releaseData) disk(t *testing.T, folder string) vfs.FS {
	t.Helper()
	disk := vfs.NewMem()
	d.each(t, folder, func(name string, isDir bool, data []byte) error {
		if isDir {
			return disk.MkdirAll(filepath.Join(virtual.Dir, name))
		}
		return vfs.WriteFile(disk, filepath.Join(virtual.Dir, name), data)
	})
	return disk
}

// bucket returns a new copy of the bucket, or nil if the release has none.
func (d *releaseData) bucket(t *testing.T) objstore.Store {
	t.Helper()
	if d.release < fixture.WithBuckets {
		return nil
	}
	store := memstore.New()
	d.each(t, fixture.BucketDir, func(name string, isDir bool, data []byte) error {
		if isDir || strings.HasPrefix(name, ".") { // a store in a directory keeps its unfinished uploads there
			return nil
		}
		return store.Put(t.Context(), name, data)
	})
	return store
}

// catchUp moves virtual time to a moment after the release's nodes have ended. So nothing has expired, whenever the test runs.
func (d *releaseData) catchUp() { time.Sleep(time.Until(d.Ended.Add(10 * time.Second))) }

// settingsOf returns the settings of a node.
func (d *releaseData) settingsOf(id int) []string {
	settings := slices.Clone(d.Settings)
	if d.release >= fixture.WithTransactions {
		settings = append(settings, "listeners=PLAINTEXT://"+inprocess.ClientAddress(id)+",SASL_PLAINTEXT://"+inprocess.LoginAddress(id))
	}
	var peers []string
	for i, address := range d.RaftAddrs {
		if i+1 == id {
			settings = append(settings, "raft.addr="+address, "bootstrap=true")
		} else {
			peers = append(peers, fmt.Sprint(i+1, "@", address))
		}
	}
	if len(peers) > 0 {
		settings = append(settings, "peers="+strings.Join(peers, ","))
	}
	return settings
}

// report returns a cluster's first complete report.
func (d *releaseData) report(t *testing.T, o client.Options, login string) (report fixture.Report) {
	t.Helper()
	require.Eventually(t, func() (err error) {
		report, err = fixture.Read(t.Context(), o, login, d.release)
		return err
	})
	return report
}

// opens starts all nodes on the release's directories.
func (d *releaseData) opens(t *testing.T) {
	if d.shape.Nodes > 1 {
		require.NotShort(t)
	}
	d.catchUp()
	d.checkPlaces(t)
	o := broker.Options{Logger: brokertest.StrictLogger(t), Store: d.bucket(t)}
	// The mirrors' source starts after the comparison, so all that the mirrors have comes from the directories.
	var source atomic.Pointer[virtual.Node]
	o.DialSource = func(ctx context.Context, _ string) (net.Conn, error) {
		if n := source.Load(); n != nil {
			return n.Dial(ctx, n.Addr)
		}
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	var options []broker.Options
	var settings [][]string
	for id := 1; id <= d.shape.Nodes; id++ {
		own := o
		own.Logger, own.FS = o.Logger.With("on", id), d.disk(t, fixture.NodeDir(id))
		options, settings = append(options, own), append(settings, d.settingsOf(id))
	}
	nodes := virtual.StartTogether(t, options, settings)
	for _, n := range nodes {
		require.Equal(t, n.Image().Version, meta.Version6) // metadata.version 34
	}
	report := d.report(t, nodes[0].Options(), inprocess.LoginAddress(1))
	require.NoError(t, fixture.Compare(report, d.Held, d.release, fixture.Directories))

	if d.release >= fixture.WithTransactions {
		commitsOpenTransaction(t, nodes[0])
		drainsQueue(t, nodes[0])
		d.undeletes(t, nodes[0])
	}
	if d.release >= fixture.WithBuckets {
		source.Store(virtual.Start(t, broker.Options{Logger: o.Logger.With("on", "source"), FS: d.disk(t, fixture.SourceDir)}))
		mirrorsOn(t, nodes[0], source.Load())
	}
	d.writesOn(t, nodes[0])

	// What this build has made of the directories outlasts its own restart.
	report = d.report(t, nodes[0].Options(), inprocess.LoginAddress(1))
	for _, n := range nodes {
		n.Stop()
	}
	nodes = virtual.StartTogether(t, options, settings)
	require.NoError(t, fixture.Compare(d.report(t, nodes[0].Options(), inprocess.LoginAddress(1)), report, d.release, fixture.Directories))
}

// checkPlaces checks that the release has reported records that are only in the journal, or only in the bucket.
func (d *releaseData) checkPlaces(t *testing.T) {
	only := func(value, place string) {
		t.Helper()
		reported := slices.ContainsFunc(slices.Collect(maps.Values(d.Held["record"])), func(r string) bool { return strings.Contains(r, value) })
		places := fixture.Holding(d.files, d.shape.String(), value)
		places = slices.DeleteFunc(places, func(name string) bool { return path.Base(name) == fixture.ClusterFile })
		inSegment := slices.ContainsFunc(places, func(name string) bool { return path.Ext(name) == ".log" })
		if !reported || inSegment || !slices.ContainsFunc(places, func(name string) bool { return strings.Contains(name, "/"+place+"/") }) {
			t.Fatalf("%q should be reported, and be in %s but in no segment; reported: %t, in %v", value, place, reported, places)
		}
	}
	if d.release >= fixture.WithBuckets {
		only(fixture.TieredValue, fixture.BucketDir)
		if d.shape.Killed {
			only(d.LastValue, journal.Dir)
		}
	}
}

// commitsOpenTransaction goes on as the producer would that has outlived the upgrade.
func commitsOpenTransaction(t *testing.T, n *virtual.Node) {
	c := n.Client(kgo.ConsumeTopics(fixture.OpenTransaction), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	described, err := c.Admin.DescribeTransactions(t.Context(), fixture.OpenTransaction)
	require.NoError(t, err)
	open := described[fixture.OpenTransaction]
	ended, err := (&kmsg.EndTxnRequest{TransactionalID: open.TxnID, ProducerID: open.ProducerID, ProducerEpoch: open.ProducerEpoch, Commit: true}).
		RequestWith(t.Context(), c)
	require.NoError(t, err)
	require.NoError(t, kerr.ErrorForCode(ended.ErrorCode))
	require.Equal(t, c.ReadValues(2)[1], fixture.OpenValue)
}

// drainsQueue checks that the share group gets the released record again, but none that it has accepted.
func drainsQueue(t *testing.T, n *virtual.Node) {
	n.Client().Write(fixture.Queue, "new")
	member := n.Client(kgo.ShareGroup(fixture.Queue), kgo.ConsumeTopics(fixture.Queue), kgo.FetchMaxWait(100*time.Millisecond))
	defer member.Close()
	require.Equal(t, fmt.Sprint(member.ReadValues(2)), fmt.Sprint([]string{fixture.ReleasedValue, "new"}))
}

func (d *releaseData) undeletes(t *testing.T, n *virtual.Node) {
	id, _, _ := strings.Cut(d.Held["deleted topic"][fixture.DeletedTopic], " ")
	require.NoError(t, client.Undelete(t.Context(), n.Client(), fixture.DeletedTopic, id))
	require.Until(t, "the node knows the topic", func() bool { return n.Image().Topics.ByName(fixture.DeletedTopic) != nil })
	report := d.report(t, n.Options(), "")
	for _, part := range []string{"topic", "setting", "range", "record"} {
		got, want := itemsOf(report[part], fixture.DeletedTopic), itemsOf(d.BeforeDeletion[part], fixture.DeletedTopic)
		require.Equal(t, len(want) > 0, true)
		require.NoError(t, fixture.ComparePart(part, got, want))
	}
	_, err := n.Client().Admin.DeleteTopic(t.Context(), fixture.DeletedTopic)
	require.NoError(t, err)
}

// itemsOf returns the items whose names begin with a prefix.
func itemsOf(part map[string]string, prefix string) map[string]string {
	items := maps.Clone(part)
	maps.DeleteFunc(items, func(name, _ string) bool { return !strings.HasPrefix(name, prefix) })
	return items
}

// mirrorsOn checks that each kind of mirror goes on from where it was, and that a following one can be promoted.
func mirrorsOn(t *testing.T, n, source *virtual.Node) {
	cluster, err := client.New(n.Options())
	require.NoError(t, err)
	defer cluster.Close()
	admin := mirrors.Client{Cluster: cluster}
	has := func(topic string, values ...string) {
		t.Helper()
		require.Equal(t, fmt.Sprint(n.Client(kgo.ConsumeTopics(topic)).ReadValues(len(values))), fmt.Sprint(values))
	}
	require.Eventually(t, func() error {
		status, err := admin.Status(t.Context(), fixture.HaltedMirror)
		if err == nil && status.Topics[0].Partitions[0].Halt == "" {
			err = fmt.Errorf("the mirror has not halted at its source's gap: %+v", status.Topics)
		}
		return err
	})
	require.NoError(t, admin.Update(t.Context(), fixture.PausedMirror, mirrorjob.Update{Paused: new(false)}, nil))
	has(fixture.PausedMirror, "a", "b", "c", "d")
	source.Client().Write(fixture.FollowingMirror, "at the source")
	has(fixture.FollowingMirror, "a", "b", "at the source")
	_, err = admin.Promote(t.Context(), fixture.FollowingMirror, mirrorjob.Promote{IdleMs: 50})
	require.NoError(t, err)
}

// writesOn appends to every partition that takes writes, creates a topic, and moves a group.
func (d *releaseData) writesOn(t *testing.T, n *virtual.Node) {
	c := n.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.CreateTopic("new", 1, int16(d.shape.Nodes))
	topics := append(slices.Collect(maps.Keys(d.Held["topic"])), "new")
	topics = slices.DeleteFunc(topics, func(name string) bool {
		return name == fixture.PausedMirror || name == fixture.HaltedMirror || name == fixture.CheckedTopic
	})
	var ends kadm.ListedOffsets
	require.Eventually(t, func() (err error) {
		ends, err = c.Admin.ListEndOffsets(t.Context(), topics...)
		return cmp.Or(err, ends.Error())
	})
	ends.Each(func(end kadm.ListedOffset) {
		record := &kgo.Record{Topic: end.Topic, Partition: end.Partition, Key: []byte("of this build"), Value: []byte("on")}
		c.Send(record)
		require.Equal(t, record.Offset, end.Offset)
	})
	require.NoError(t, c.Admin.CommitAllOffsets(t.Context(), "offsets-only", ends.Offsets()))
	if d.release >= fixture.WithBuckets {
		err := n.Client().ProduceSync(t.Context(), &kgo.Record{Topic: fixture.CheckedTopic, Value: []byte("without a schema")}).FirstErr()
		require.Equal(t, errors.Is(err, kerr.InvalidRecord), true)
	}
}

// restoresBucket restores the newest restore point into an empty node.
func (d *releaseData) restoresBucket(t *testing.T) {
	d.catchUp()
	n := virtual.Start(t, broker.Options{Logger: brokertest.StrictLogger(t), Store: d.bucket(t)}, d.settingsOf(1)...)
	jobs := client.BucketJobs{Node: n.Client().SeedBrokers()[0]}
	_, err := jobs.Restore(t.Context(), bucketjob.Restore{From: virtual.StoreURL, ReadAll: true, AllowLoss: true}) // of the topics that are not tiered
	require.NoError(t, err)
	require.NoError(t, fixture.Compare(d.report(t, n.Options(), ""), d.FromBucket, d.release, fixture.Bucket))
}

// restoresBackup restores the backup into an empty node. The command line needs real time. The topics keep their records for ever.
func (d *releaseData) restoresBackup(t *testing.T) {
	files, err := fs.Sub(d.files, path.Join(d.shape.String(), fixture.BackupDir))
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, files))
	b := brokertest.StartTiered(t, t.TempDir(), memstore.New(), d.Settings...)
	var out bytes.Buffer
	env, command := &cli.Env{Out: &out, Err: &out}, &cobra.Command{Use: "chronik"}
	env.AddFlags(command)
	command.AddCommand(backup.Commands(env)...)
	args := []string{"restore", dir, "-b", b.Addr}
	if d.release >= fixture.WithBuckets {
		args = append(args, "--users", "--acls", "--quotas")
	}
	if env.Run(brokertest.Context(t), command, args) != 0 {
		t.Fatal(&out)
	}
	for _, unknown := range []string{"its cluster's defaults; offsets: unknown", "queue, group-setting, acl"} {
		if d.release == fixture.WithTransactions && !strings.Contains(out.String(), unknown) {
			t.Errorf("the account does not say what the first backups lack, %q: %s", unknown, &out)
		}
	}
	report := d.report(t, client.Options{Servers: []string{b.Addr}, Timeout: time.Minute}, "")
	require.NoError(t, fixture.Compare(report, d.FromBackup, d.release, fixture.Backup))
}
