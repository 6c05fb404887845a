package api

import (
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// segmentLookups answers the partitions of one ListOffsets v0 request. It lists the segments of a partition once, and
// the answers share that list, because a request may name a partition any number of times. The zero value is ready.
type segmentLookups struct {
	known map[*partition.Partition]segmentList
}

// segmentList has a partition's segment boundaries, newest first.
type segmentList struct {
	offsets []int64
	times   []model.Timestamp // never rising
}

// find returns up to count segment boundaries, from the newest one that is not after the timestamp.
func (s *segmentLookups) find(p *partition.Partition, timestamp int64, count int32) ([]int64, error) {
	switch {
	case count < 0:
		return nil, wire.Errorf(kerr.InvalidRequest, "max_num_offsets is %d", count)
	case timestamp == earliestTimestamp:
		found, err := p.Lookup().EarliestOffset(model.NoLeaderEpoch)
		return onlyOffset(found.Offset, count, err)
	case timestamp == latestTimestamp && count <= 1: // what nearly all clients ask needs no look at the segments
		found, err := p.Lookup().LatestOffset(model.NoLeaderEpoch, partition.ReadUncommitted)
		return onlyOffset(found.Offset, count, err)
	}
	list, err := s.list(p)
	if err != nil {
		return nil, err
	}
	first := 0
	if timestamp != latestTimestamp {
		first = sort.Search(len(list.times), func(i int) bool { return list.times[i] <= model.Timestamp(timestamp) })
	}
	found := list.offsets[first:]
	return slices.Clip(found[:min(int(count), len(found))]), nil
}

func onlyOffset(offset model.Offset, count int32, err error) ([]int64, error) {
	if err != nil || count == 0 {
		return nil, err
	}
	return []int64{int64(offset)}, nil
}

func (s *segmentLookups) list(p *partition.Partition) (segmentList, error) {
	list, ok := s.known[p]
	if ok {
		return list, nil
	}
	boundaries, err := p.Lookup().SegmentBoundaries()
	if err != nil {
		return list, err
	}
	for _, b := range slices.Backward(boundaries) {
		list.offsets, list.times = append(list.offsets, int64(b.Offset)), append(list.times, b.Timestamp)
	}
	if s.known == nil {
		s.known = make(map[*partition.Partition]segmentList)
	}
	s.known[p] = list
	return list, nil
}
