package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/host"
)

// busyPercentMin is the utilisation from which a disk can be what appends wait for.
const busyPercentMin = 90

// diskLoad is what a disk did in each second between two readings.
type diskLoad host.Device

// diskLoads returns the load of each disk that both readings know.
func diskLoads(before, after *host.Page) []diskLoad {
	var loads []diskLoad
	span := after.Time.Sub(before.Time)
	for _, dir := range after.Directories {
		load := diskLoad(dir.Device)
		i := slices.IndexFunc(before.Directories, func(d host.Directory) bool { return d.Device.Name == load.Name })
		if load.Name == "" || i < 0 || slices.ContainsFunc(loads, func(l diskLoad) bool { return l.Name == load.Name }) {
			continue
		}
		was := before.Directories[i].Device
		load.Writes, load.Bytes = perSecond(load.Writes-was.Writes, span), perSecond(load.Bytes-was.Bytes, span)
		load.Busy = perSecond(load.Busy-was.Busy, span)
		loads = append(loads, load)
	}
	return loads
}

func perSecond[T ~int64](amount T, span time.Duration) T { return T(float64(amount) / span.Seconds()) }

func (l diskLoad) atCgroupLimit() bool {
	return pressure(l.Writes, l.WritesMax) != OK || pressure(l.Bytes, l.BytesMax) != OK
}

func (l diskLoad) busyPercent() int64 { return int64(min(100, 100*l.Busy/time.Second)) }

func (l diskLoad) alwaysBusy() bool { return l.busyPercent() >= busyPercentMin }

func (l diskLoad) String() string {
	text := fmt.Sprintf("%s was %d%% busy with %d writes/s and %s", l.Name, l.busyPercent(), l.Writes, megabytes(l.Bytes))
	var limits []string
	if l.WritesMax > 0 {
		limits = append(limits, fmt.Sprint(l.WritesMax, " writes/s"))
	}
	if l.BytesMax > 0 {
		limits = append(limits, megabytes(l.BytesMax))
	}
	if len(limits) > 0 {
		text += " (the cgroup allows " + strings.Join(limits, " and ") + ")"
	}
	return text
}

// describeLoads lists the disks' loads, or gives the node's own figures if no disk is known.
func describeLoads(loads []diskLoad, before, after *host.Page) string {
	if len(loads) == 0 {
		span := after.Time.Sub(before.Time)
		return fmt.Sprintf("the node made %d fsyncs/s for %s", perSecond(after.Syncs.Count-before.Syncs.Count, span),
			megabytes(perSecond(after.Commits.Bytes-before.Commits.Bytes, span)))
	}
	var texts []string
	for _, l := range loads {
		texts = append(texts, l.String())
	}
	return strings.Join(texts, "; ")
}

// megabytes formats bytes a second in the unit of disks' data sheets.
func megabytes(rate int64) string { return fmt.Sprintf("%.1f MB/s", float64(rate)/1e6) }
