package stress

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	tieredTopic = "tiered"
	// tieredRecordBytes is the size of the values.
	tieredRecordBytes = 1024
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
	tiered bool
	store  objstore.Store // nil unless it is chronik's
	client *kgo.Client
	admin  *kadm.Client
}

func (s *tieredEnv) with(running *env, do func(*tieredEnv) error) (err error) {
	s.env = running
	if s.client, err = kgo.NewClient(s.kafka(nil)...); err != nil {
		return err
	}
	defer s.client.Close()
	s.admin = kadm.NewClient(s.client)
	return do(s)
}

// createTopic creates the topic. A segment of every partition together have about so many bytes, which is how exact local
// retention is.
func (s *tieredEnv) createTopic(segmentsBytes float64, partitions int, on []int32) error {
	segmentBytes := min(max(int64(segmentsBytes)/int64(partitions), mebi), gibi)
	return s.create(topic{name: tieredTopic, partitions: partitions, on: on, configs: map[string]string{
		"segment.bytes": strconv.FormatInt(segmentBytes, 10), "remote.storage.enable": strconv.FormatBool(s.tiered),
		"file.delete.delay.ms": "0",
	}})
}

// flood returns traffic at full speed, which ends after so many bytes.
func (s *tieredEnv) flood(bytes float64) traffic {
	plan := s.plan()
	plan.WarmUp, plan.Duration, plan.Async, plan.Clients, plan.Buffered = 0, unlimited, true, 4, 10_000
	plan.Shape.Size, plan.Partitioner = tieredRecordBytes, "round-robin"
	return traffic{topic: tieredTopic, plan: plan}.until(bytes)
}

// write runs traffic that must not lose a record, and returns the bytes of its values too.
func (s *tieredEnv) write(t traffic) (m measured, bytes float64, err error) {
	if m, err = s.measure(t); err == nil && m.side(0).Failures() > 0 {
		err = fmt.Errorf("records were not written: %v", m.side(0).Errors)
	}
	if err != nil {
		return m, 0, err
	}
	return m, float64(m.Ledger.Acknowledged()) * float64(t.plan.Shape.Size), nil
}

type listOffsets func(context.Context, ...string) (kadm.ListedOffsets, error)

// share returns the share of the topic's records that lies below the listed offsets, each raised by plus.
func (s *tieredEnv) share(list listOffsets, plus int64) (float64, error) {
	listed, err := list(s.ctx, tieredTopic)
	ends, endsErr := s.admin.ListEndOffsets(s.ctx, tieredTopic)
	if err := cmp.Or(err, endsErr, listed.Error(), ends.Error()); err != nil {
		return 0, err
	}
	var below, all int64
	listed.Each(func(o kadm.ListedOffset) { below += max(o.Offset+plus, 0) })
	ends.Each(func(o kadm.ListedOffset) { all += o.Offset })
	return float64(below) / float64(all), nil
}

func (s *tieredEnv) copiedShare() (float64, error) {
	return s.share(s.admin.ListLatestRemoteOffsets, 1)
}
func (s *tieredEnv) evictedShare() (float64, error) {
	return s.share(s.admin.ListLocalLogStartOffsets, 0)
}

// await waits until a share is at least so high, and has stopped growing.
func (s *tieredEnv) await(what string, share func() (float64, error), least float64) error {
	var now float64
	return s.step(what, func() error {
		return cluster.Await(s.ctx, settleMax, 2*time.Second, func(context.Context) (err error) {
			before := now
			if now, err = share(); err == nil && (now < least || now > before && now < 1) {
				err = fmt.Errorf("%.0f %% so far", 100*now)
			}
			return err
		})
	})
}

// evict has each partition keep about so many bytes on disk, and returns the share of records that are only remote then.
func (s *tieredEnv) evict(bytes, least float64) (float64, error) {
	if err := s.view.SetTopic(s.ctx, 1, tieredTopic, "local.retention.bytes", strconv.FormatInt(int64(bytes), 10)); err != nil {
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
	count := func(sign float64) error {
		for op, total := range map[objstore.Op]*float64{objstore.OpPut: &writes, objstore.OpList: &writes, objstore.OpGet: &reads} {
			n, _, err := s.meter.Sum(fmt.Sprintf("chronik_remote_requests_total{operation=%q}", op))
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
func (s *tieredEnv) probe(began time.Time, took time.Duration) (milliseconds, requestsMax float64, err error) {
	topics, err := s.admin.ListTopics(s.ctx, tieredTopic)
	starts, startsErr := s.admin.ListLocalLogStartOffsets(s.ctx, tieredTopic)
	if err := cmp.Or(err, startsErr, starts.Error()); err != nil {
		return 0, 0, err
	}
	t := topics[tieredTopic]
	var times []float64
	for i := range 2 * probesEach {
		p := t.Partitions[int32(i%len(t.Partitions))]
		_, reads, err := s.requests(func() (err error) {
			offset, asked := rand.Int64N(max(starts[tieredTopic][p.Partition].Offset, 1)), time.Now()
			if i%2 == 1 {
				if offset, err = s.offsetAt(p, began.Add(rand.N(took*3/4))); err != nil {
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
	return median(times), requestsMax, nil
}

func (s *tieredEnv) offsetAt(p kadm.PartitionDetail, at time.Time) (int64, error) {
	r, asked := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	asked.Partition, asked.Timestamp = p.Partition, at.UnixMilli()
	r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked}}}
	answer, err := r.RequestWith(s.ctx, s.client)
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
		r, asked := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = p.Partition, offset, mebi
		r.ReplicaID, r.MaxWaitMillis, r.MinBytes = -1, 500, 1
		r.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
		answer, err := r.RequestWith(ctx, s.client.Broker(int(p.Leader)))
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
func (s *tieredEnv) storeRate() (float64, error) {
	objects, err := s.dataObjects()
	if err != nil {
		return 0, err
	}
	var bytes, largest int64
	for _, o := range objects {
		bytes, largest = bytes+o.Size, max(largest, o.Size)
	}
	buffers := make(chan []byte, storeReaders)
	for range cap(buffers) {
		buf := make([]byte, largest)
		for i := 0; i < len(buf); i += 4096 { // the first use of memory is slow
			buf[i] = 1
		}
		buffers <- buf
	}
	s.dropPageCache()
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
