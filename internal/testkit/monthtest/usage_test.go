package monthtest

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing/synctest"

	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// The measures that have to level off. Each is the sum of the three nodes. The first three include the test's clients.
const (
	heapKiB = iota
	heapObjects
	goroutines
	files
	openFiles
	diskKiB // without the metadata log
	metadataKiB
	series
	measureCount
)

// measures has, for each measure, by how many percent its peak may exceed that of the week before. Disks and the metadata log
// rise and fall with segments and snapshots, so their peaks depend on the hour at which they are measured. In the heap, bounded
// caches such as the history of changes are still filling two weeks after a restart.
var measures = [measureCount]struct {
	name    string
	percent int64
}{
	heapKiB: {"heap KiB", 3}, heapObjects: {"objects", 3}, goroutines: {"goroutines", 2}, files: {"files", 1}, openFiles: {"open files", 2},
	diskKiB: {"disk KiB", 10}, metadataKiB: {"metadata KiB", 15}, series: {"series", 1},
}

type usage [measureCount]int64

func (m *month) measure() (u usage) {
	for _, n := range m.up {
		u[series] += int64(len(m.scrape(n)))
	}
	synctest.Wait()
	// A disk in memory keeps every write and every removed file until it is synced. A kernel would have done that long ago.
	for i := range m.nodes {
		volume, err := m.nodes[i].disk.Volume("/")
		require.NoError(m.t, err)
		require.NoError(m.t, errors.Join(volume.Sync(), volume.Close()))
	}
	runtime.GC()
	runtime.GC() // the second empties the pools
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	heap := int64(memory.HeapAlloc)
	for i := range m.nodes {
		all := m.nodes[i].disk.Footprint("/")
		heap -= all.HeapBytes
		u[files] += int64(all.Files)
		u[openFiles] += int64(all.Open)
		metadata := m.nodes[i].disk.Footprint(virtual.Dir + "/__cluster_metadata-0").Bytes
		u[diskKiB] += (all.Bytes - metadata) >> 10
		u[metadataKiB] += metadata >> 10
	}
	u[heapKiB], u[heapObjects], u[goroutines] = heap>>10, int64(memory.HeapObjects), int64(runtime.NumGoroutine())
	return u
}

// scrape returns a line for each series.
func (m *month) scrape(n *node) []string {
	var page strings.Builder
	require.NoError(m.t, n.metrics.Write(&page, metrics.Dialect{}))
	return slices.DeleteFunc(slices.Collect(strings.Lines(page.String())), func(line string) bool { return line[0] == '#' })
}

// raise makes u the peak of itself and others.
func (u *usage) raise(others ...usage) {
	for _, other := range others {
		for i := range u {
			u[i] = max(u[i], other[i])
		}
	}
}

// growth names the measures whose peak is higher in the later days than in the earlier ones.
func growth(earlier, later []usage) (found []string) {
	var before, after usage
	before.raise(earlier...)
	after.raise(later...)
	for i, measure := range measures {
		if after[i]*100 > before[i]*(100+measure.percent) {
			found = append(found, fmt.Sprintf("%s: the peak has grown from %d to %d", measure.name, before[i], after[i]))
		}
	}
	return found
}

func usageHeading() string {
	line := "day"
	for _, measure := range measures {
		line += fmt.Sprintf("%13s", measure.name)
	}
	return line
}

func (u *usage) row(day int) string {
	line := fmt.Sprintf("%3d", day)
	for _, value := range u {
		line += fmt.Sprintf("%13d", value)
	}
	return line
}
