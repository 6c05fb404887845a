package metrics

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// Store is what a node has counted of its object store. Getting it does not call the store.
type Store struct {
	*nodeinfo.Store
	Ops     [objstore.OpsEnd]objstore.Counts
	Traffic [objstore.PurposesEnd]objstore.Traffic
	Reads   tier.Stats
	Sweep   restorepoint.SweepStatus
	// Repairs counts the repairs of remote logs.
	Repairs int64
}

// tieredTopic sums up the partitions of a topic that this node leads.
type tieredTopic struct {
	name                    string
	localBytes, remoteBytes int64
	nodeinfo.Backlog
}

// tieredTopics returns the sum of all tiered topics, without a name, and then each by name.
func tieredTopics(all []replica) []tieredTopic {
	sums := map[string]*tieredTopic{"": {}}
	for i := range all {
		r := &all[i]
		if r.Remote == nil {
			continue
		}
		if sums[r.Topic] == nil {
			sums[r.Topic] = &tieredTopic{name: r.Topic}
		}
		for _, t := range [...]*tieredTopic{sums[""], sums[r.Topic]} {
			t.localBytes, t.remoteBytes = t.localBytes+r.Size, t.remoteBytes+r.Remote.Bytes
			t.Add(r.Remote.Backlog)
		}
	}
	topics := make([]tieredTopic, 0, len(sums))
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		topics = append(topics, *sums[name])
	}
	return topics
}

// remoteFamilies are the metrics of tiered storage. A node without a store has none of them.
func remoteFamilies() []family {
	all := slices.Concat(tieredTopicFamilies(), storeRequestFamilies(), storeTrafficFamilies(), storeFamilies(), restorePointFamilies())
	for i := range all {
		collect := all[i].collect
		all[i].collect = func(s *scrape, out *output) {
			if s.store != nil {
				collect(s, out)
			}
		}
	}
	return all
}

const topicBean = "kafka.server:type=BrokerTopicMetrics,name="

// tieredTopicFamilies have a series for each tiered topic, and one without the label for all, as in Kafka.
func tieredTopicFamilies() []family {
	byTopic := func(name, bean, help string, value func(*scrape, *tieredTopic) float64) family {
		return family{name: name, kind: gauge, labels: []string{"topic"}, mbean: bean, help: help, collect: func(s *scrape, out *output) {
			for i := range s.tiered {
				out.add(value(s, &s.tiered[i]), s.tiered[i].name)
			}
		}}
	}
	return []family{
		byTopic("kafka_server_brokertopicmetrics_remotelogsizebytes", topicBean+"RemoteLogSizeBytes",
			"Bytes in the object store, of the partitions that this node leads.",
			func(_ *scrape, t *tieredTopic) float64 { return float64(t.remoteBytes) }),
		byTopic("chronik_remote_local_bytes", "", "Bytes of the same partitions on this node's disks.",
			func(_ *scrape, t *tieredTopic) float64 { return float64(t.localBytes) }),
		byTopic("kafka_server_brokertopicmetrics_remotecopylagbytes", topicBean+"RemoteCopyLagBytes",
			"Bytes that wait to be copied. Unlike in Kafka, those of the active segment count.",
			func(_ *scrape, t *tieredTopic) float64 { return float64(t.WaitingBytes) }),
		byTopic("chronik_remote_copy_lag_seconds", "",
			"For how long the oldest of them has waited. Up to remote.log.copy.interval.ms is normal.",
			func(s *scrape, t *tieredTopic) float64 { return s.secondsSince(t.WaitingSince) }),
		scalar("chronik_remote_copy_overdue_seconds", gauge, "For how long a copy has been due on this node.",
			func(s *scrape) float64 { return s.secondsSince(s.tiered[0].DueSince) }),
	}
}

func storeRequestFamilies() []family {
	requests := func(c objstore.Counts) float64 { return float64(c.Requests) }
	failed := func(c objstore.Counts) float64 { return float64(c.Errors) }
	bytes := func(c objstore.Counts) float64 { return float64(c.Bytes) }
	byOperation := func(name, help string, value func(objstore.Counts) float64) family {
		return family{name: name, kind: counter, labels: []string{"operation"}, help: help, collect: func(s *scrape, out *output) {
			for op := range objstore.OpsEnd {
				out.add(value(s.store.Ops[op]), op.String())
			}
		}}
	}
	asKafka := func(meter string, op objstore.Op, what string, value func(objstore.Counts) float64) family {
		return family{
			name: "kafka_server_brokertopicmetrics_" + strings.ToLower(meter) + "_total", kind: counter, mbean: topicBean + meter + "PerSec",
			help:    what + " of the operation " + op.String() + ", for all topics.",
			collect: one(func(s *scrape) float64 { return value(s.store.Ops[op]) }),
		}
	}
	return []family{
		byOperation("chronik_remote_requests_total", "Requests to the object store: put, get, delete and list.", requests),
		byOperation("chronik_remote_request_errors_total", "Requests that have failed or timed out.", failed),
		byOperation("chronik_remote_request_bytes_total", "Bytes that were sent or received.", bytes),
		byOperation("chronik_remote_request_seconds_total", "Time that the requests have taken.",
			func(c objstore.Counts) float64 { return c.Time.Seconds() }),
		asKafka("RemoteCopyRequests", objstore.OpPut, "Requests", requests),
		asKafka("RemoteCopyErrors", objstore.OpPut, "Errors", failed),
		asKafka("RemoteCopyBytes", objstore.OpPut, "Bytes", bytes),
		asKafka("RemoteFetchRequests", objstore.OpGet, "Requests", requests),
		asKafka("RemoteFetchErrors", objstore.OpGet, "Errors", failed),
		asKafka("RemoteFetchBytes", objstore.OpGet, "Bytes", bytes),
		asKafka("RemoteDeleteRequests", objstore.OpDelete, "Requests", requests),
		asKafka("RemoteDeleteErrors", objstore.OpDelete, "Errors", failed),
	}
}

// storeTrafficFamilies count what the rate limits cover: the traffic with all stores, also those of a restore's sources.
func storeTrafficFamilies() []family {
	return []family{
		{name: "chronik_remote_traffic_bytes_total", kind: counter, labels: []string{"purpose", "direction"},
			help: "Bytes up to and down from object stores, with failed attempts. The purposes are copy, tail (records in restore points), " +
				"fetch, query (by time), check, repair and control (all that is not records).",
			collect: func(s *scrape, out *output) {
				for p := range objstore.PurposesEnd {
					for d := range objstore.DirectionsEnd {
						out.add(float64(s.store.Traffic[p].Bytes[d]), p.String(), d.String())
					}
				}
			}},
		{name: "chronik_remote_traffic_requests_total", kind: counter, labels: []string{"purpose"}, help: "The requests for that.",
			collect: func(s *scrape, out *output) {
				for p := range objstore.PurposesEnd {
					out.add(float64(s.store.Traffic[p].Requests), p.String())
				}
			}},
	}
}

func (s *Store) downloadWaits() (waits int64) {
	for _, t := range s.Traffic {
		waits += t.Waits[objstore.Down]
	}
	return waits
}

func storeFamilies() []family {
	return []family{
		scalar("chronik_remote_failing_seconds", gauge, "For how long this node has been unable to use the object store.",
			func(s *scrape) float64 { return s.secondsFailing(s.store.Failure) }),
		scalar("chronik_remote_doubt_seconds", gauge, "For how long this node has kept records on disk because it cannot rely on their copy.",
			func(s *scrape) float64 {
				return max(s.secondsFailing(s.store.Doubt), s.secondsFailing(s.store.EvictionFailure))
			}),
		scalar("chronik_remote_damaged_objects", gauge, "Missing or damaged objects that wait for this node to repair them.",
			func(s *scrape) float64 { return float64(s.store.DamagedObjects) }),
		scalar("chronik_remote_repairs_total", counter, "Repairs of a partition's copy in the object store.",
			func(s *scrape) float64 { return float64(s.store.Repairs) }),
		scalar("chronik_remote_lost_offsets", gauge, "Offsets that are neither in the store nor on disk, of the partitions that this node leads.",
			func(s *scrape) float64 { return float64(s.store.UnrecoverableOffsets) }),
		scalar("chronik_remote_damaged_reads_total", counter, "Reads whose bytes did not match their checksum. Clients never get those.",
			func(s *scrape) float64 { return float64(s.store.Reads.Damaged) }),
		scalar("chronik_remote_cache_bytes", gauge, "Memory that the cache of the object store uses.",
			func(s *scrape) float64 { return float64(s.store.Reads.CacheBytes) }),
		scalar("chronik_remote_cache_limit_bytes", gauge, "Its limit, remote.log.cache.bytes.",
			func(s *scrape) float64 { return float64(s.store.Reads.CacheBytesMax) }),
		scalar("chronik_remote_cache_hits_total", counter, "Reads that the cache has answered.",
			func(s *scrape) float64 { return float64(s.store.Reads.Hits) }),
		scalar("chronik_remote_cache_misses_total", counter, "Reads that had to wait for the object store.",
			func(s *scrape) float64 { return float64(s.store.Reads.Misses) }),
		scalar("chronik_remote_waiting_reads", gauge, "Reads that wait for the object store now.",
			func(s *scrape) float64 { return float64(s.store.Reads.Waiting) }),
		scalar("chronik_remote_throttled_reads_total", counter, "Downloads that have waited for remote.log.manager.fetch.max.bytes.per.second.",
			func(s *scrape) float64 { return float64(s.store.downloadWaits()) }),
		scalar("chronik_remote_sweeps_total", counter, "Sweeps that this node has completed as the active controller.",
			func(s *scrape) float64 { return float64(s.store.Sweep.Completed) }),
		scalar("chronik_remote_sweep_deleted_objects_total", counter, "Objects that this node's sweeps have deleted.",
			func(s *scrape) float64 { return float64(s.store.Sweep.DeletedObjects) }),
		scalar("chronik_remote_sweep_deleted_bytes_total", counter, "Their bytes.",
			func(s *scrape) float64 { return float64(s.store.Sweep.DeletedBytes) }),
		scalar("chronik_remote_sweep_failing_seconds", gauge, "For how long sweeps have failed; 0 except on the active controller.",
			func(s *scrape) float64 { return s.secondsFailing(s.store.SweepFailure) }),
		scalar("chronik_restore_unfinished_seconds", gauge, "For how long a restore into this cluster has been under way or interrupted.",
			func(s *scrape) float64 { return s.secondsSince(s.store.RestoringSince) }),
	}
}

// restorePointFamilies have no values if no restore points are written.
func restorePointFamilies() []family {
	ofPoints := func(name, help string, value func(*Store) float64) family {
		return family{name: name, kind: gauge, help: help,
			collect: oneKnown(func(s *scrape) (float64, bool) { return value(s.store), s.store.LagMax >= 0 })}
	}
	return []family{
		ofPoints("chronik_restore_point_lag_seconds",
			"What a restore would lose now: for how long the newest restore point has lacked something. Take the largest of all nodes.",
			func(s *Store) float64 { return float64(s.LostMillis) / 1000 }),
		ofPoints("chronik_restore_point_lag_max_seconds", "Its limit, remote.storage.lag.max.ms.",
			func(s *Store) float64 { return float64(s.LagMax) / 1000 }),
		ofPoints("chronik_restore_point_lag_records", "Offsets that a restore would lose now, of the tiered partitions that this node leads.",
			func(s *Store) float64 { return float64(s.LostRecords) }),
		ofPoints("chronik_restore_point_timestamp_seconds", "Time of the newest restore point; 0 if there is none. An idle cluster writes none.",
			func(s *Store) float64 { return float64(s.NewestPoint) / 1000 }),
	}
}

// secondsSince returns the age of a time in milliseconds since 1970, or 0 for 0.
func (s *scrape) secondsSince(millis int64) float64 {
	if millis == 0 {
		return 0
	}
	return max(0, s.now.Sub(time.UnixMilli(millis)).Seconds())
}

func (s *scrape) secondsFailing(f *nodeinfo.Failure) float64 {
	if f == nil {
		return 0
	}
	return s.secondsSince(f.Since)
}
