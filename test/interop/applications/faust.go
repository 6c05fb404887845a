package applications

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// InstallFaust creates a virtual environment with Faust and aiokafka 0.12, whose requests have versions that Kafka 4 has removed.
func InstallFaust(ctx context.Context, t *toolchain.Tools) (err error) {
	t.Apps.Faust, err = t.PythonFor(ctx, "faust")
	return err
}

// RunFaust has a Faust application count records by key, in a table with a changelog.
func RunFaust(s *harness.Suite) {
	s.OnTarget(func(own *harness.OwnCluster) {
		own.WithPrograms(func(programs *cluster.Cluster) {
			f := &faust{OwnCluster: own, id: own.Topic("app"), input: own.Topic("numbers")}
			f.changelog = f.id + "-counts-changelog"
			f.worker = programs.AddProgram("", nil, own.Tools.Apps.Faust, filepath.Join(own.Tools.Sources, "faust", "counts.py"),
				own.Broker.Addr, f.id, f.input, fmt.Sprint(partitions), fmt.Sprint(own.Broker.Replicas()))
			if !own.Check("starts and creates its topics", f.starts) || !own.Check("counts into a table with a changelog", f.counts) {
				return
			}
			if own.Options.Kafka == 0 {
				own.Check("shows no lag for its changelog", f.hasNoLag)
			}
			own.Check("recovers the table after it is killed", f.recovers)
		})
	})
}

// faust is the application in test/clients/faust.
type faust struct {
	*harness.OwnCluster
	worker           *cluster.Node
	id               string // its consumer group too
	input, changelog string
	total            int // the records in input
	started          int // how often the worker was started
}

// startWorker also waits until the worker is ready. Faust fetches before it seeks to its committed offsets, and then counts
// the last record that it has fetched a second time, so no new record may be there until then.
func (f *faust) startWorker(c *harness.Check) {
	c.NoError(f.worker.Start())
	f.started++
	c.Await(func() error {
		c.NoError(f.worker.UnexpectedExit())
		runs := strings.Split(c.ReadLog(f.worker), "[^Worker]: Starting...")
		return harness.ErrorUnless(len(runs) > f.started && strings.Contains(runs[f.started], "Worker ready"), "the worker is not ready")
	})
}

func (f *faust) starts(c *harness.Check) {
	f.startWorker(c)
	for _, topic := range []string{f.input, f.changelog} {
		c.Await(func() error {
			c.NoError(f.worker.UnexpectedExit())
			_, err := f.View.Topic(c.Ctx, 1, topic)
			return err
		})
		created := f.AwaitFullISRs(c, topic)
		c.Equal("partitions of "+topic, len(created), partitions)
		c.Equal("replicas of "+topic, len(created[0].Replicas), c.Broker.Replicas())
	}
}

// counts adds records, checks that the changelog has each key's counts 1, 2, 3 and so on, and waits until the
// application has committed all its input.
func (f *faust) counts(c *harness.Check) {
	client := newClient(c, f.OwnCluster, kgo.ProducerBatchCompression(kgo.GzipCompression())) // which aiokafka has built in
	defer client.Close()
	const added = 200
	produce(c, client, numbered(f.input, f.total+1, f.total+added))
	f.total += added
	counts := readUntil(c, f.OwnCluster, f.changelog, func(values valuesByKey) error {
		read := 0
		for _, ofKey := range values {
			read += len(ofKey)
		}
		return harness.ErrorUnless(read >= f.total, "%d counts of %d records", read, f.total)
	})
	for n := range keyCount {
		c.Equal("counts of "+keyOf(n), counts[`"`+keyOf(n)+`"`], checks.Numbers(1, f.total/keyCount)) // Faust writes keys as JSON
	}
	c.Await(func() error {
		request := kmsg.NewPtrOffsetFetchRequest()
		request.Group = f.id
		response, err := request.RequestWith(c.Ctx, client)
		if err != nil {
			return err
		}
		var committed int64
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if topic.Topic == f.input {
					committed += p.Offset
				}
			}
		}
		return harness.ErrorUnless(committed == int64(f.total), "%d of %d records are committed", committed, f.total)
	})
}

// hasNoLag also waits for the count of the changelog's records, which shows that the lag was measured with them.
func (f *faust) hasNoLag(c *harness.Check) {
	c.Within(harness.SettleTimeout, time.Second, func() error {
		lag := f.MetricLines(c, "chronik_group_lag_") + "\n"
		for name, value := range map[string]int{"records": 0, "seconds": 0, "changelog_records": f.total} {
			if want := fmt.Sprintf("chronik_group_lag_%s{group=%q,type=\"classic\"} %d\n", name, f.id, value); !strings.Contains(lag, want) {
				return fmt.Errorf("no %sin:\n%s", want, lag)
			}
		}
		return nil
	})
}

func (f *faust) recovers(c *harness.Check) {
	c.NoError(f.worker.Kill())
	f.startWorker(c)
	f.counts(c)
}
