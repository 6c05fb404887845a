package monitoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/tools/nodes/process"
	"github.com/chronik/chronik/test/interop/harness"
)

// expected returns what every panel must show. It comes from the load, from Kafka's protocol and from the kernel. Where
// those cannot tell, as for latency, it is computed from the raw samples.
func (l *loadedCluster) expected(ctx context.Context) (map[string]lines, error) {
	want := map[string]lines{}
	l.expectLag(want)
	l.expectTiering(want)
	return want, errors.Join(l.expectHealth(ctx, want), l.expectTraffic(ctx, want), l.expectLatency(ctx, want),
		l.expectResources(ctx, want), l.expectMirror(ctx, want))
}

func (l *loadedCluster) expectHealth(ctx context.Context, want map[string]lines) error {
	topics, err := l.admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	var all, offline, underReplicated, belowMinimum int
	leaders, copies := map[int]int{}, map[string]int{} // copies: the running replicas of all partitions, by topic
	for _, topic := range topics {
		for _, p := range topic.Partitions {
			running := len(slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !l.Node(int(id)).Running() }))
			all++
			leaders[int(p.Leader)]++
			copies[topic.Topic] += running
			switch {
			case running == 0:
				offline++
			case running < len(p.Replicas):
				underReplicated++
				if topic.Topic == "orders" { // it needs all replicas
					belowMinimum++
				}
			}
		}
	}
	down := len(l.Nodes) - len(l.Running())
	for title, n := range map[string]int{
		"Active controllers": 1, "Nodes serving": len(l.Running()), "Nodes fenced": down, "Nodes not scraped": down,
		"Offline partitions": offline, "Under-replicated": underReplicated, "Below minimum ISR": belowMinimum,
	} {
		want[title] = lines{"": exactly(n)}
	}
	want["Partitions"] = lines{
		"all": exactly(all), "offline": exactly(offline), "under-replicated": exactly(underReplicated), "below minimum ISR": exactly(belowMinimum),
	}
	want["Leaders by node"] = lines{}
	for _, n := range l.Running() {
		want["Leaders by node"][n.AdminAddr()] = exactly(leaders[n.ID])
	}
	want["Bytes on disk"] = lines{}
	for topic, partitions := range l.partitions {
		want["Bytes on disk"][topic] = sizeOf(l.records(topic) / partitions * copies[topic])
	}
	// A busy machine can have a slow disk, which is an alarm.
	alarms, err := l.raw(ctx, "sum(chronik_storage_alarms{"+l.instances()+"})")
	want["Storage alarms"] = lines{"": exactly(alarms)}
	return err
}

func (l *loadedCluster) expectTraffic(ctx context.Context, want map[string]lines) error {
	records, bytes, byNode := lines{anyOther: exactly(0)}, lines{anyOther: exactly(0)}, lines{}
	for topic := range l.rounds {
		records[topic], bytes[topic] = l.produced(topic, 1), l.produced(topic, recordBytes)
	}
	l.mu.Lock()
	for _, n := range l.Nodes {
		byNode[n.AdminAddr()] = rateOf(l.taken[n.ID] * recordBytes)
	}
	l.mu.Unlock()
	want["Records produced"], want["Bytes produced"], want["Bytes produced by node"] = records, bytes, byNode
	want["Bytes consumed"] = lines{"orders": rateOf(l.records("orders") * recordBytes), anyOther: exactly(0)}
	// On a busy machine, further requests may have timed out and been sent again.
	failed := func(request string) (float64, error) {
		return l.raw(ctx, fmt.Sprintf(`sum(max_over_time({__name__=~".+_failed%srequests.+", topic="", %s}[1h]))`, request, l.instances()))
	}
	produce, produceErr := failed("produce")
	fetch, fetchErr := failed("fetch")
	want["Refused requests"] = lines{"produce": rateOf(max(produce, refusedRecords)), "fetch": rateOf(fetch)}
	return errors.Join(produceErr, fetchErr)
}

// produced is the rate of a topic, with a weight for each record. It may have any part of the first round.
func (l *loadedCluster) produced(topic string, weight int) bounds {
	return bounds{rateOf(l.rounds[topic] * roundRecords * weight).low, rateOf(l.records(topic) * weight).high}
}

// age is that of every record, at any time of the run.
func (l *loadedCluster) age() bounds {
	return bounds{recordAge.Seconds(), (recordAge + time.Since(l.began)).Seconds()}
}

func (l *loadedCluster) expectLag(want map[string]lines) {
	records, seconds := lines{}, lines{}
	for group, offset := range committedOffsets() {
		records[group] = exactly(l.records("orders") - ordersPartitions*offset)
		seconds[group] = l.age()
	}
	want["Lag in records"], want["Lag in time"] = records, seconds
}

func (l *loadedCluster) expectTiering(want map[string]lines) {
	var stored, waiting, restore, failing lines
	if _, tiered := l.rounds["archive"]; tiered {
		stored = lines{"archive": sizeOf(l.records("archive")), "delayed": exactly(0)}
		waiting = lines{"archive": exactly(0), "delayed": sizeOf(l.records("delayed"))}
		restore, failing = lines{"lag": {0, time.Since(l.began).Seconds()}}, lines{}
		for _, n := range l.Running() {
			failing[n.AdminAddr()] = exactly(0)
		}
	}
	want["Bytes in the object store"], want["Bytes waiting to be copied"] = stored, waiting
	want["Restore point lag"], want["Object store failing"] = restore, failing
}

// expectMirror also adds the copied records to the sizes on disk.
func (l *loadedCluster) expectMirror(ctx context.Context, want map[string]lines) error {
	want["Mirror lag in records"], want["Mirror lag in time"], want["Partitions not copied"] = nil, nil, nil
	if l.mirrored == 0 {
		return nil
	}
	ends, err := l.admin.ListEndOffsets(ctx, "events")
	if err != nil {
		return err
	}
	end, found := ends.Lookup("events", 0)
	copied := int(end.Offset)
	if end.Err != nil {
		return end.Err
	}
	if !found || copied < 0 || copied >= l.mirrored || want["Bytes on disk"] == nil {
		return fmt.Errorf("the mirror must lack some of the %d records, and has %d", l.mirrored, copied)
	}
	want["Bytes on disk"]["events"] = sizeOf(copied * len(l.Running()))
	want["Mirror lag in records"] = lines{"dr": exactly(l.mirrored - copied)}
	// A leader counts from the timestamp of the last batch that it has copied, or from its election if there is none.
	want["Mirror lag in time"] = lines{"dr": {1, l.age().high}}
	want["Partitions not copied"] = lines{"dr failing": exactly(0), "dr halted": exactly(0)}
	return nil
}

func (l *loadedCluster) expectResources(ctx context.Context, want map[string]lines) error {
	used, free, cpu, memory := lines{}, lines{}, lines{}, lines{}
	want["Disk used"], want["Disk free"], want["CPU"], want["Memory (resident)"] = used, free, cpu, memory
	for _, n := range l.Running() {
		var disk unix.Statfs_t
		resident, err := process.ResidentBytes(n.PID())
		if err := errors.Join(err, unix.Statfs(n.DataDir, &disk)); err != nil {
			return err
		}
		const others = 0.01 // the share of the disk that other tests may fill or free between two scrapes
		// As in df, the blocks that are reserved for root do not count.
		blocks := float64(disk.Blocks - disk.Bfree + disk.Bavail)
		size, share := blocks*float64(disk.Bsize), float64(disk.Bavail)/blocks
		dir := n.AdminAddr() + " " + n.DataDir
		used[dir], free[dir] = bounds{1 - share - others, 1 - share + others}, bounds{(share - others) * size, (share + others) * size}
		memory[n.AdminAddr()] = bounds{0.8 * resident, 1.2 * resident}
	}
	for _, n := range l.Nodes {
		seconds, err := l.raw(ctx, growth("process_cpu_seconds_total", instance(n.AdminAddr())))
		if err != nil {
			return err
		}
		cpu[n.AdminAddr()] = rateOf(seconds)
	}
	return nil
}

func (l *loadedCluster) expectLatency(ctx context.Context, want map[string]lines) error {
	var faults []error
	expect := func(in lines, legend string, share float64, histogram, matchers string) {
		b, err := l.quantile(ctx, share, histogram, matchers)
		in[legend], faults = b, append(faults, err)
	}
	const requests, produce = "chronik_request_duration_seconds", `, request="Produce"`
	all, byNode, fsync := lines{}, lines{}, lines{}
	expect(all, "median", 0.5, requests, l.instances()+produce)
	expect(all, "99th percentile", 0.99, requests, l.instances()+produce)
	for _, addr := range adminAddrs(l.Cluster) {
		expect(byNode, addr, 0.99, requests, instance(addr)+produce)
		expect(fsync, addr, 0.99, "chronik_group_commit_duration_seconds", instance(addr))
	}
	want["Produce latency"], want["Produce latency by node"], want["Fsync latency by node"] = all, byNode, fsync
	return errors.Join(faults...)
}

// quantile returns the bounds of the buckets that hold a quantile. It allows for the neighbouring ranks, because
// Prometheus extrapolates each bucket by itself.
func (p prometheus) quantile(ctx context.Context, share float64, histogram, matchers string) (bounds, error) {
	series, err := p.query(ctx, "sum by (le) ("+growth(histogram+"_bucket", matchers)+")")
	if err != nil {
		return bounds{}, err
	}
	atMost := map[float64]float64{}
	for _, s := range series {
		bound, err := strconv.ParseFloat(s.labels["le"], 64)
		if err != nil {
			return bounds{}, err
		}
		atMost[bound] = s.value
	}
	const ranks = 0.1
	count, b := atMost[math.Inf(1)], bounds{}
	for _, bound := range slices.Sorted(maps.Keys(atMost)) {
		if atMost[bound] < (share-ranks)*count {
			b.low = bound
		} else if atMost[bound] >= min(1, share+ranks)*count {
			b.high = cmp.Or(b.high, bound)
		}
	}
	return b, harness.ErrorUnless(count > 0, "%s{%s} has counted nothing", histogram, matchers)
}

func instance(addr string) string { return fmt.Sprintf(`job="chronik", instance=%q`, addr) }

// growth is the difference between a counter's first and last sample.
func growth(counter, matchers string) string {
	return fmt.Sprintf("max_over_time(%s{%s}[1h]) - min_over_time(%[1]s{%[2]s}[1h])", counter, matchers)
}

// raw returns the value of an expression that has one series.
func (p prometheus) raw(ctx context.Context, expression string) (float64, error) {
	series, err := p.query(ctx, expression)
	if len(series) != 1 {
		return 0, errors.Join(err, fmt.Errorf("%s has %d series", expression, len(series)))
	}
	return series[0].value, nil
}
