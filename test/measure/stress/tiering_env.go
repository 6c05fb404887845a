package stress

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/nodes"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/measure/harness"
)

const (
	// settleMax bounds the wait for copies, for local retention and for a replica.
	settleMax = time.Hour
	// probesEach is how many first records are read by offset, and how many by time.
	probesEach = 10
	// storeReaders is how many downloads three nodes run together.
	storeReaders = 30
)

// tieredEnv is the environment of a cluster in the comparison of tiered storage. It has one topic.
type tieredEnv struct {
	*env
	topic  string
	tiered bool
	store  objstore.Store // nil unless it is chronik's
}

// createTopic creates the topic. A segment of every partition together have about so many bytes, which is how exact local
// retention is.
func (s *tieredEnv) createTopic(segmentsBytes float64, partitions int, on []int) error {
	segmentBytes := min(max(int64(segmentsBytes)/int64(partitions), harness.MiB), harness.GiB)
	return s.create(harness.Topic{Name: s.topic, Partitions: partitions, Replicas: on, Configs: map[string]string{
		"segment.bytes": strconv.FormatInt(segmentBytes, 10), "remote.storage.enable": strconv.FormatBool(s.tiered),
		"file.delete.delay.ms": "0",
	}})
}

// steady returns the load at whose rate latency is measured.
func (s *tieredEnv) steady(length time.Duration) comparison.Shape {
	shape := flood(s.topic, 0)
	shape.Records, shape.Length, shape.Rate, shape.Verify = 0, length, steadyRate, true
	return shape
}

// write writes so many bytes at full speed.
func (s *tieredEnv) write(bytes float64, changes ...harness.Change) (result.Result, error) {
	s.note("write %.1f GiB", bytes/harness.GiB)
	shape := flood(s.topic, bytes)
	shape.Verify = true
	return s.cluster.Run(s.ctx, shape, changes...)
}

// readBackAfter calls do, and then reads back what it has written.
func (s *tieredEnv) readBackAfter(do func(*tieredEnv) error) error {
	err := do(s)
	_, failure := s.cluster.ReadBack(s.ctx) // even after an error, because Kafka's nodes go on to the next part
	return errors.Join(err, failure)
}

// checkBench looks for the consumer's program, so that its absence is found before gigabytes are written.
func checkBench(s *env) error {
	if _, err := os.Stat(s.Bench); err != nil {
		return fmt.Errorf("-bench: %w: make build makes bin/chronik-bench", err)
	}
	return nil
}

// readAll has chronik-bench read the topic from its beginning to its end.
func (s *tieredEnv) readAll() (r result.Result, _ error) {
	out, err := command.Run(s.ctx, command.Line{Limit: 2 * settleMax, Args: []string{
		s.Bench, "--bootstrap-servers", s.cluster.Bootstrap(), "--topic", s.topic, "--mode", "consume",
		"--duration", (2 * settleMax).String(), "--format", "json",
	}})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s: exit code %d\n%s", s.Bench, out.Code, out.All())
	}
	if err == nil {
		err = json.Unmarshal([]byte(out.Stdout), &r)
	}
	return r, err
}

type listOffsets func(context.Context, ...string) (kadm.ListedOffsets, error)

// share returns the share of the topic's records that lies below the listed offsets, each raised by plus.
func (s *tieredEnv) share(list listOffsets, plus int64) (float64, error) {
	listed, err := list(s.ctx, s.topic)
	ends, endsErr := s.cluster.Admin.ListEndOffsets(s.ctx, s.topic)
	if err := cmp.Or(err, endsErr, listed.Error(), ends.Error()); err != nil {
		return 0, err
	}
	var below, all int64
	listed.Each(func(o kadm.ListedOffset) { below += max(o.Offset+plus, 0) })
	ends.Each(func(o kadm.ListedOffset) { all += o.Offset })
	return float64(below) / float64(all), nil
}

func (s *tieredEnv) copiedShare() (float64, error) {
	return s.share(s.cluster.Admin.ListLatestRemoteOffsets, 1)
}
func (s *tieredEnv) evictedShare() (float64, error) {
	return s.share(s.cluster.Admin.ListLocalLogStartOffsets, 0)
}

// await waits until a share is at least so high, and has stopped growing.
func (s *tieredEnv) await(what string, share func() (float64, error), least float64) error {
	var now float64
	return s.step(what, func() error {
		return cluster.Await(s.ctx, settleMax, 2*time.Second, func(context.Context) (err error) {
			before := now
			if now, err = share(); err != nil {
				return err
			}
			growing := now > before && now < 1
			if now < least || growing {
				return fmt.Errorf("%.0f %% so far", 100*now)
			}
			return nil
		})
	})
}

// evict has each partition keep about so many bytes on disk, and returns the share of records that are only remote then.
func (s *tieredEnv) evict(bytes, least float64) (float64, error) {
	if err := s.cluster.View.SetTopic(s.ctx, 1, s.topic, "local.retention.bytes", strconv.FormatInt(int64(bytes), 10)); err != nil {
		return 0, err
	}
	if err := s.await("copy, and remove local segments", s.evictedShare, least); err != nil {
		return 0, err
	}
	return s.evictedShare()
}

// requests counts the nodes' requests to the store that do causes: those that write or list, and those that read. They
// are priced differently. It counts nothing for Kafka.
func (s *tieredEnv) requests(do func() error) (writes, reads float64, err error) {
	if s.Target != "chronik" {
		return 0, 0, do()
	}
	count := func(sign float64) error {
		for op, total := range map[objstore.Op]*float64{objstore.OpPut: &writes, objstore.OpList: &writes, objstore.OpGet: &reads} {
			n, err := harness.Sum(s.ctx, fmt.Sprintf("chronik_remote_requests_total{operation=%q}", op), s.cluster.Nodes...)
			if err != nil {
				return err
			}
			*total += sign * n
		}
		return nil
	}
	if err = count(-1); err == nil {
		err = do()
	}
	if err == nil {
		err = count(1)
	}
	return writes, reads, err
}

// probe reads the first record at random places of what is only remote, alternately by offset and by time. It returns the
// median time and the most requests.
func (s *tieredEnv) probe(written result.Result) (milliseconds, requestsMax float64, err error) {
	topics, err := s.cluster.Admin.ListTopics(s.ctx, s.topic)
	starts, startsErr := s.cluster.Admin.ListLocalLogStartOffsets(s.ctx, s.topic)
	if err := cmp.Or(err, startsErr, starts.Error()); err != nil {
		return 0, 0, err
	}
	t := topics[s.topic]
	var times []float64
	for i := range 2 * probesEach {
		p := t.Partitions[int32(i%len(t.Partitions))]
		_, reads, err := s.requests(func() (err error) {
			offset := rand.Int64N(max(starts[s.topic][p.Partition].Offset, 1))
			asked := time.Now()
			if i%2 == 1 {
				if offset, err = s.offsetAt(p, written.Started.Add(rand.N(time.Duration(0.75*written.Seconds*float64(time.Second))))); err != nil {
					return err
				}
			}
			err = s.fetch(t.ID, p, offset)
			times = append(times, time.Since(asked).Seconds()*1000)
			return err
		})
		if err != nil {
			return 0, 0, fmt.Errorf("read a first record: %w", err)
		}
		requestsMax = max(requestsMax, reads)
	}
	return stats.Median(times), requestsMax, nil
}

func (s *tieredEnv) offsetAt(p kadm.PartitionDetail, at time.Time) (int64, error) {
	r := kmsg.NewPtrListOffsetsRequest()
	asked := kmsg.NewListOffsetsRequestTopicPartition()
	asked.Partition = p.Partition
	asked.Timestamp = at.UnixMilli()
	r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked}}}
	answer, err := r.RequestWith(s.ctx, s.cluster.Client)
	if err != nil {
		return 0, err
	}
	found := answer.Topics[0].Partitions[0]
	return max(found.Offset, 0), kerr.ErrorForCode(found.ErrorCode)
}

// fetch asks a partition's leader until it returns records, with a consumer's default limit.
func (s *tieredEnv) fetch(id kadm.TopicID, p kadm.PartitionDetail, offset int64) error {
	const fetchMax = time.Minute
	ctx, cancel := context.WithTimeout(s.ctx, fetchMax)
	defer cancel()
	for {
		r := kmsg.NewPtrFetchRequest()
		asked := kmsg.NewFetchRequestTopicPartition()
		asked.Partition = p.Partition
		asked.FetchOffset = offset
		asked.PartitionMaxBytes = harness.MiB
		r.ReplicaID = -1
		r.MaxWaitMillis = 500
		r.MinBytes = 1
		r.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
		answer, err := r.RequestWith(ctx, s.cluster.Client.Broker(int(p.Leader)))
		if err == nil {
			err = kerr.ErrorForCode(answer.ErrorCode)
		}
		if err != nil {
			return err
		}
		if got := answer.Topics[0].Partitions[0]; got.ErrorCode != 0 || len(got.RecordBatches) > 0 {
			return kerr.ErrorForCode(got.ErrorCode)
		}
	}
}

// dataObjects lists the data objects in the store.
func (s *tieredEnv) dataObjects() (objects []objstore.Entry, err error) {
	for e, err := range s.store.List(s.ctx, "") {
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(e.Key, ".data") {
			objects = append(objects, e)
		}
	}
	return objects, nil
}

// storeRate downloads all data objects whole, as many at a time as the nodes would, and returns the MB a second.
func (s *tieredEnv) storeRate(dir string) (float64, error) {
	objects, err := s.dataObjects()
	if err != nil {
		return 0, err
	}
	var bytes, largest int64
	for _, o := range objects {
		bytes = bytes + o.Size
		largest = max(largest, o.Size)
	}
	buffers := make(chan []byte, storeReaders)
	for range cap(buffers) {
		buf := make([]byte, largest)
		for i := 0; i < len(buf); i += 4096 { // the first use of memory is slow
			buf[i] = 1
		}
		buffers <- buf
	}
	if err := nodes.Evict(s.ctx, dir); err != nil {
		return 0, err
	}
	began := time.Now()
	err = s.step("download all objects", func() error {
		g, ctx := errgroup.WithContext(s.ctx)
		for _, o := range objects {
			buf := <-buffers
			g.Go(func() error {
				defer func() { buffers <- buf }()
				return s.store.Get(ctx, o.Key, 0, buf[:o.Size])
			})
		}
		return g.Wait()
	})
	return float64(bytes) / 1e6 / time.Since(began).Seconds(), err
}
