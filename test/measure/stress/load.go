package stress

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	// warmUp is for connections to be made and buffers to grow.
	warmUp = 5 * time.Second
	// recordBytes and commonPartitions are those of loads for which they do not matter.
	recordBytes, commonPartitions = 256, 12
)

// flood returns a load of 1 KiB records at full speed on an existing topic, which ends after so many bytes.
func flood(topic string, bytes float64) comparison.Shape {
	return comparison.Shape{
		Topic: topic, RecordBytes: harness.KiB, Producers: 4, InFlight: 10_000, RoundRobin: true, Records: max(1, int64(bytes/harness.KiB)),
	}
}

// warm fills in what a shape leaves open, and warms Kafka up on it.
func (s *env) warm(shape *comparison.Shape) error {
	s.note("%s", shape.Name)
	shape.Topic, shape.Partitions = cmp.Or(shape.Topic, s.name), cmp.Or(shape.Partitions, commonPartitions)
	shape.RecordBytes, shape.Verify = cmp.Or(shape.RecordBytes, recordBytes), true
	shape.WarmUp, shape.Length = warmUp, cmp.Or(shape.Length, s.length())
	curve, err := s.cluster.WarmUp(s.ctx, *shape)
	if len(curve.Points) > 0 {
		s.say("%s: Kafka's warm-up: %s", shape.Name, curve)
	}
	return err
}

// report measures shapes one after the other, reads each back, and adds it to the table.
func (s *env) report(shapes ...comparison.Shape) (all []comparison.Loaded, _ error) {
	for _, shape := range shapes {
		if err := s.warm(&shape); err != nil {
			return nil, err
		}
		l, err := s.cluster.Driver.Measure(s.ctx, shape)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", shape.Name, err)
		}
		v, err := s.cluster.ReadBack(s.ctx)
		s.addRows(shape, l).Add("acknowledged", float64(v.Acknowledged)).Add("read back", float64(v.Read))
		if err == nil && l.Sides[0].Records == 0 {
			err = result.ErrNoRecords
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", shape.Name, err)
		}
		all = append(all, l)
	}
	return all, nil
}

// addRows adds a row for each side of a load (producers, consumers), and returns the first.
func (s *env) addRows(shape comparison.Shape, l comparison.Loaded) *table.Row {
	var rows []*table.Row
	for i, side := range l.Sides {
		name := shape.Name
		if i > 0 {
			name = "… " + side.Name
		}
		row := s.results.Append(name).Add("msg/s", side.Rate(l.Seconds)).Add("MB/s", float64(side.Bytes)/1e6/l.Seconds)
		switch {
		case !load.Timed(side.Name):
		case shape.Sustained(l.Result):
			row.Add("p50 ms", side.Latency.P50).Add("p99 ms", side.Latency.P99).Add("max ms", side.Latency.Max)
		default:
			row.Set("p50 ms", report.NotSustained)
		}
		for _, kind := range slices.Sorted(maps.Keys(side.Errors)) {
			s.say("%s: %d errors: %s", name, side.Errors[kind], kind)
		}
		rows = append(rows, row.Add("errors", float64(side.Failures())))
	}
	rows[0].Add("CPU s", l.Used.CPU.Seconds()).Add("RSS MiB", float64(l.Used.ResidentBytes)/harness.MiB)
	if l.Used.DiskCounted {
		rows[0].Add("disk writes/s", l.Used.DiskWrites/l.Seconds)
	}
	return rows[0]
}

// medianP99 returns the median of each second's p99, which the brief stalls of some disks do not dominate. stalled stands in for
// a second without an acknowledgement.
func medianP99(seconds []result.Point, stalled float64) float64 {
	var all []float64
	for _, p := range seconds {
		if p.Records == 0 {
			p.P99 = stalled
		}
		all = append(all, p.P99)
	}
	return stats.Median(all)
}
