package group

import (
	"cmp"
	"hash/fnv"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
)

// endpoint is an instance's application.server.
type endpoint struct {
	host string
	port uint16
}

// directory tells interactive queries which instance has which partitions. Responses share it,
// so it never changes.
type directory struct {
	// epoch is a hash of the entries, or 0 without any. Clients only send it back, and a counter
	// would begin anew with each coordinator.
	epoch   int32
	entries []endpointEntry
}

type (
	endpointEntry     = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
	activePartitions  = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition
	standbyPartitions = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition
)

// endpoints has one entry for all threads of an instance.
func (a *application) endpoints() *directory {
	if a.directory != nil {
		return a.directory
	}
	active, copies := make(map[endpoint][]tasks.Task), make(map[endpoint][]tasks.Task)
	for _, m := range a.members {
		if e := m.endpoint; e != nil {
			active[*e] = append(active[*e], m.assigned[tasks.Active]...)
			copies[*e] = append(copies[*e], slices.Concat(m.assigned[tasks.Standby:]...)...)
		}
	}
	d := &directory{entries: []endpointEntry{}}
	byAddress := func(e, f endpoint) int { return cmp.Or(cmp.Compare(e.host, f.host), cmp.Compare(e.port, f.port)) }
	for _, e := range slices.SortedFunc(maps.Keys(active), byAddress) {
		entry := endpointEntry{UserEndpoint: kmsg.Endpoint{Host: e.host, Port: e.port}, ActivePartitions: a.inputsOf(active[e])}
		for _, topic := range a.inputsOf(copies[e]) {
			entry.StandbyPartitions = append(entry.StandbyPartitions, standbyPartitions(topic))
		}
		d.entries = append(d.entries, entry)
	}
	if len(d.entries) > 0 {
		hash := fnv.New32a()
		hash.Write((&kmsg.StreamsGroupHeartbeatResponse{PartitionsByUserEndpoint: d.entries}).AppendTo(nil))
		d.epoch = int32(hash.Sum32()%math.MaxInt32) + 1
	}
	a.directory = d
	return d
}

// inputsOf are the partitions that tasks read. A topic may have fewer than there are tasks.
func (a *application) inputsOf(list []tasks.Task) (topics []activePartitions) {
	for _, ids := range taskIDs(tasks.NewSet(list)) {
		i, known := a.parts[ids.SubtopologyID]
		if !known {
			continue
		}
		for _, name := range topology.Inputs(&a.topology.Subtopologies[i]) {
			if n, _ := slices.BinarySearch(ids.Partitions, a.ground.Partitions[name]); n > 0 {
				topics = append(topics, activePartitions{Topic: name, Partitions: ids.Partitions[:n]})
			}
		}
	}
	return topics
}
