package tiering

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// tieredTopic takes one partition through its life in an object store, with Kafka's tools.
type tieredTopic struct {
	*harness.OwnCluster
	box   *harness.Toolbox
	store objstore.Store
	url   string
	flags func(id int) []string // of the nodes
	// committed has the records of the committed transactions, as the console consumer prints them.
	committed []string
}

const tieredName = "tiered"

func (t *tieredTopic) run() {
	for _, step := range []struct {
		name string
		do   func(*harness.Check)
	}{
		{"kafka-configs turns tiering on under load", t.turnsOn},
		{"get-offsets: the special times, and a time in the store", t.getsOffsets},
		{"a read_committed consumer reads from the beginning", t.consumes},
		{"a share consumer reads from the beginning", t.shares},
		{"a second cluster restores it, and the Java consumer reads the same there", t.restores},
		{"delete-records moves the start within the store", t.deletesRecords},
		{"kafka-configs turns tiering off under load, and the objects go", t.turnsOff},
	} {
		if !t.Check(step.name, step.do) {
			return
		}
	}
}

func (t *tieredTopic) tool(c *harness.Check, format string, args ...any) harness.ToolResult {
	return t.box.Tool(c, strings.ReplaceAll(fmt.Sprintf(format, args...), "@", tieredName), "--bootstrap-server", t.Bootstrap())
}

func (t *tieredTopic) configure(c *harness.Check, settings string) harness.ToolResult {
	return t.tool(c, "configs --alter --topic @ --add-config %s", settings)
}

var listedOffset = regexp.MustCompile(`(?m)^` + tieredName + `:0:(\d+)$`)

// offset returns -1 if there is none.
func (t *tieredTopic) offset(c *harness.Check, time string) int {
	if found := listedOffset.FindStringSubmatch(t.tool(c, "get-offsets --topic @ --time %s", time).Succeeds()); found != nil {
		return c.Number(found[1])
	}
	return -1
}

func (t *tieredTopic) awaitOffset(c *harness.Check, when string, holds func(int) bool) {
	c.Within(2*harness.PropagationTimeout, 200*time.Millisecond, func() error {
		offset := t.offset(c, when)
		return harness.ErrorUnless(holds(offset), "the offset %s is %d", when, offset)
	})
}

// underLoad runs do while a producer writes transactions of 100 KB, and aborts every third.
func (t *tieredTopic) underLoad(c *harness.Check, do func()) {
	client, err := kgo.NewClient(kgo.SeedBrokers(t.Addrs()...), kgo.TransactionalID("load"), kgo.DefaultProduceTopic(tieredName),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	c.NoError(err)
	defer client.Close()
	load, stop := context.WithCancel(c.Ctx)
	var loadErr error
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := 0; loadErr == nil && retry.Sleep(load, 40*time.Millisecond) == nil; n++ {
			loadErr = t.transact(c.Ctx, client, n%3 != 1)
		}
	}()
	finish := func() { stop(); <-done }
	defer finish() // also if do fails the check
	do()
	finish()
	c.NoError(loadErr)
}

func (t *tieredTopic) transact(ctx context.Context, client *kgo.Client, commit bool) error {
	ctx, cancel := context.WithTimeout(ctx, harness.PropagationTimeout)
	defer cancel()
	records := make([]*kgo.Record, 10)
	for i := range records {
		records[i] = &kgo.Record{Key: make([]byte, 10_000), Value: fmt.Append(nil, commit, "-", len(t.committed)+i)}
	}
	err := errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, records...).FirstErr(),
		client.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
	for _, r := range records {
		if commit {
			t.committed = append(t.committed, fmt.Sprintf("Offset:%d\t%s", r.Offset, r.Value))
		}
	}
	return err
}

func (t *tieredTopic) turnsOn(c *harness.Check) {
	t.tool(c, "topics --create --topic @ --replication-factor 3 --config segment.bytes=1048576").Succeeds()
	t.AwaitFullISR(c, tieredName)
	t.underLoad(c, func() {
		t.awaitOffset(c, "latest", func(offset int) bool { return offset > 50 })
		t.configure(c, "remote.storage.enable=true,local.retention.bytes=1").Succeeds()
		t.awaitOffset(c, "earliest-local", func(offset int) bool { return offset > 200 })
	})
}

func (t *tieredTopic) getsOffsets(c *harness.Check) {
	end := t.offset(c, "latest")
	t.awaitOffset(c, "earliest-pending-upload", func(offset int) bool { return offset >= end })
	end = t.offset(c, "latest") // with the last marker
	t.awaitOffset(c, "latest-tiered", func(offset int) bool { return offset == end-1 })
	c.Equal("the earliest offset", t.offset(c, "earliest"), 0)
	c.Equal("the offset at time 1", t.offset(c, "1"), 0)
}

// reads checks the committed records from the log's start on.
func (t *tieredTopic) reads(c *harness.Check, want []string) {
	out := t.tool(c, "console-consumer --topic @ --partition 0 --offset earliest --isolation-level read_committed --max-messages %d "+
		"--timeout-ms 30000 --formatter-property print.offset=true", len(want)).Succeeds()
	got := slices.DeleteFunc(strings.Split(out, "\n"), func(line string) bool { return !strings.HasPrefix(line, "Offset:") })
	c.Equal("the records", checks.Text(got), checks.Text(want))
}

func (t *tieredTopic) consumes(c *harness.Check) { t.reads(c, t.committed) }

func (t *tieredTopic) shares(c *harness.Check) {
	t.tool(c, "configs --alter --group @ --add-config share.auto.offset.reset=earliest,share.isolation.level=read_committed").Succeeds()
	out := t.tool(c, "console-share-consumer --group @ --topic @ --max-messages 100 --timeout-ms 60000 "+
		"--formatter-property print.offset=true").Succeeds()
	c.Equal("the first records are read", strings.Contains(out, checks.Text(t.committed[:100])), true)
}

// restores brings the cluster back beside itself, from the store alone.
func (t *tieredTopic) restores(c *harness.Check) {
	const keepPoints = "configs --alter --entity-type brokers --entity-default --%s-config remote.restore.retention.ms%s"
	chronik := func(on *cluster.Cluster, args ...string) string {
		program := filepath.Join(filepath.Dir(c.Options.Server), "chronik")
		return c.Exec(command.Line{Args: slices.Concat([]string{program, "--brokers", on.Bootstrap(), "cluster"}, args)})
	}
	began := time.Now().Truncate(time.Millisecond)
	t.tool(c, keepPoints, "add", "=3600000").Succeeds() // this change is followed by a restore point
	empty, err := harness.StartCluster(c.Ctx, c.Options, t.flags)
	c.NoError(err)
	defer empty.Close(c.Options.Keep)
	c.NoError(harness.AwaitBrokers(c.Ctx, empty))
	c.Within(2*harness.PropagationTimeout, 200*time.Millisecond, func() error {
		var points []bucketjob.Point
		c.NoError(json.Unmarshal([]byte(chronik(empty, "restore", "--from", t.url, "--list", "--format", "json")), &points))
		return harness.ErrorUnless(slices.ContainsFunc(points, func(p bucketjob.Point) bool { return p.Time.After(began) }),
			"no new restore point")
	})
	chronik(empty, "restore", "--from", t.url)
	chronik(empty, "verify", "--read-all")
	(&tieredTopic{OwnCluster: &harness.OwnCluster{Cluster: empty}, box: t.box}).reads(c, t.committed)
	t.tool(c, keepPoints, "delete", "").Succeeds()
}

// from returns the committed records from an offset on.
func (t *tieredTopic) from(start int) []string {
	return slices.DeleteFunc(slices.Clone(t.committed), func(record string) bool {
		offset, _ := strconv.Atoi(strings.TrimPrefix(strings.Fields(record)[0], "Offset:"))
		return offset < start
	})
}

func (t *tieredTopic) deletesRecords(c *harness.Check) {
	const start = 115 // inside a transaction
	request := c.WriteFile(filepath.Join(t.Dir, "delete.json"),
		fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"offset":%d}]}`, tieredName, start))
	t.tool(c, "delete-records --offset-json-file %s", request).Succeeds(fmt.Sprintf(`low_watermark: %d$`, start))
	c.Equal("the earliest offset", t.offset(c, "earliest"), start)
	t.reads(c, t.from(start))
}

func (t *tieredTopic) turnsOff(c *harness.Check) {
	// Only this topic has large objects among the logs.
	large := func() (count int) {
		for e, err := range t.store.List(c.Ctx, "") {
			c.NoError(err)
			if strings.Contains(e.Key, "/logs/") && e.Size > 100_000 {
				count++
			}
		}
		return count
	}
	c.Equal("the store has objects", large() > 0, true)
	local := t.offset(c, "earliest-local")
	t.underLoad(c, func() {
		t.configure(c, "remote.storage.enable=false").Fails("remote.log.delete.on.disable")
		t.configure(c, "remote.storage.enable=false,remote.log.delete.on.disable=true").Succeeds()
		t.awaitOffset(c, "latest-tiered", func(offset int) bool { return offset == -1 })
		t.awaitOffset(c, "earliest", func(offset int) bool { return offset >= local })
		end := t.offset(c, "latest")
		t.awaitOffset(c, "latest", func(offset int) bool { return offset > end+30 })
	})
	t.reads(c, t.from(t.offset(c, "earliest")))
	c.Within(2*harness.PropagationTimeout, 200*time.Millisecond, func() error {
		return harness.ErrorUnless(large() == 0, "objects of the topic are left")
	})
}
