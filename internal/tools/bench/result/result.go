// Package result defines the result of a benchmark: its figures, their course over time, and its circumstances. The types
// are the JSON output.
package result

import (
	"errors"
	"fmt"
	"time"
)

// ErrNoRecords comes with the result of a run that worked, but had no record acknowledged or read in its measured time.
var ErrNoRecords = errors.New("not one record in the measured time")

// Result is one run against one cluster.
type Result struct {
	Name     string            `json:"name"` // of what was measured, such as "produce"
	Started  time.Time         `json:"started"`
	Seconds  float64           `json:"seconds"`            // measured, without the warm-up
	WarmUp   float64           `json:"warmUp"`             // in seconds
	Settings map[string]string `json:"settings"`           // the effective value of every flag
	Machine  Machine           `json:"machine"`            // of the clients
	Cluster  Cluster           `json:"cluster"`            // as it describes itself
	Sides    []Side            `json:"sides"`              // produce, consume or end-to-end
	Verified *Verified         `json:"verified,omitempty"` // nil: nothing was read back
	Required []Requirement     `json:"required,omitempty"`
	Joins    []Join            `json:"joins,omitempty"`
	Batching *Batching         `json:"batching,omitempty"` // nil: not counted
}

// CheckFailures returns an error if a record has failed.
func (r *Result) CheckFailures() error {
	for _, side := range r.Sides {
		if n := side.Failures(); n > 0 {
			return fmt.Errorf("%s: %d records have failed: %v", side.Name, n, side.Errors)
		}
	}
	return nil
}

// Batching is how the producers grouped their records, the warm-up included.
type Batching struct {
	Records  int64 `json:"records"`
	Batches  int64 `json:"batches"`
	Requests int64 `json:"requests"`
	Bytes    int64 `json:"bytes"` // of the records, after the codec
}

// PerBatch returns the mean number of records in a batch.
func (b *Batching) PerBatch() float64 { return float64(b.Records) / float64(b.Batches) }

// PerRequest returns the mean number of records in a produce request.
func (b *Batching) PerRequest() float64 { return float64(b.Records) / float64(b.Requests) }

// Join is the rebalance caused by one new member of a consumer group.
type Join struct {
	Seconds   float64 `json:"seconds"`   // until all members had the new epoch, and all partitions an owner
	Moved     int     `json:"moved"`     // partitions that have another owner
	Disturbed int     `json:"disturbed"` // members that gave up a partition only to get it back
}

// Machine is where the clients ran.
type Machine struct {
	CPU       string `json:"cpu"`
	Cores     int    `json:"cores"`
	Kernel    string `json:"kernel"`
	LoadStart string `json:"loadStart"` // load averages over 1, 5 and 15 minutes
	LoadEnd   string `json:"loadEnd"`
}

// Cluster is what was measured.
type Cluster struct {
	ID          string `json:"id"`
	Brokers     int    `json:"brokers"`
	Topic       string `json:"topic"`
	Partitions  int    `json:"partitions"`
	Replication int    `json:"replication"`
}

// Side is one direction of the traffic.
type Side struct {
	Name    string           `json:"name"` // produce, consume or end-to-end
	Records int64            `json:"records"`
	Bytes   int64            `json:"bytes"`            // of keys and values, before any codec
	Errors  map[string]int64 `json:"errors,omitempty"` // failed records by kind of error
	// Latency is that of the acknowledged records. At a fixed rate it counts from the time at which a record was due, so
	// that a stall shows in every record that it delayed. Otherwise it counts from when the record was handed to the client.
	Latency Latency `json:"latency"`
	// Over has one point for each second of the measured time.
	Over []Point `json:"over"`
	// MinuteP99 has the p99 of each minute of the measured time, in milliseconds. The last may be of less than a minute.
	MinuteP99 []float64 `json:"minuteP99,omitempty"`
}

// Rate returns the throughput in records per second.
func (s *Side) Rate(seconds float64) float64 { return float64(s.Records) / seconds }

// Failures returns the number of failed records.
func (s *Side) Failures() (n int64) {
	for _, count := range s.Errors {
		n += count
	}
	return n
}

// Latency is in milliseconds; all 0 where nothing was measured.
type Latency struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
	Max  float64 `json:"max"`
	// Buckets is the histogram. Each bucket counts the latencies above the previous bucket's To, up to its own.
	Buckets []Bucket `json:"buckets"`
}

// Bucket is a bar of a histogram.
type Bucket struct {
	To    float64 `json:"to"` // milliseconds, inclusive
	Count int64   `json:"count"`
}

// Point holds the figures of one second.
type Point struct {
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"`
	Errors  int64   `json:"errors"`
	P50     float64 `json:"p50"` // of the records acknowledged in it, milliseconds
	P99     float64 `json:"p99"`
	Max     float64 `json:"max"`
}

// Verified is the result of reading back the acknowledged records.
type Verified struct {
	Acknowledged int64   `json:"acknowledged"`
	Read         int64   `json:"read"`
	Missing      int64   `json:"missing"`    // acknowledged, and not there
	Duplicated   int64   `json:"duplicated"` // there more than once
	Damaged      int64   `json:"damaged"`    // not what was sent
	Seconds      float64 `json:"seconds"`
	// Expired counts the keys whose last record retention has removed. Compacted counts the records within the retention time that
	// compaction has removed. Both are known only of a topic with both policies.
	Expired   int64 `json:"expired,omitempty"`
	Compacted int64 `json:"compacted,omitempty"`
}

// Add adds what another run has read back.
func (v *Verified) Add(other Verified) {
	v.Acknowledged += other.Acknowledged
	v.Read += other.Read
	v.Missing += other.Missing
	v.Duplicated += other.Duplicated
	v.Damaged += other.Damaged
	v.Expired += other.Expired
	v.Compacted += other.Compacted
	v.Seconds += other.Seconds
}

// Requirement is one condition of --require.
type Requirement struct {
	Text  string  `json:"text"` // as it was given, such as "p99<=100ms"
	Value float64 `json:"value"`
	Held  bool    `json:"held"`
}
