package doctor

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/printable"
)

// These functions return the measurement behind a host check, so that the user can assess an "ok" too. Of several hosts
// they return the worst.

func seenFileSystems(pages []*host.Page) string {
	var names []string
	for _, p := range pages {
		for _, d := range p.Directories {
			names = union(names, strings.Fields(d.FileSystem))
		}
	}
	return strings.Join(names, ", ")
}

func seenLatency(pages []*host.Page) string {
	var worst host.Syncs
	for _, p := range pages {
		if p.Syncs.Median > worst.Median {
			worst = p.Syncs
		}
	}
	if worst.Count == 0 {
		return ""
	}
	return fmt.Sprintf("median %s, p99 %s of %d fsyncs",
		worst.Median.Round(time.Microsecond), worst.P99.Round(time.Microsecond), worst.Count)
}

func seenJournals(pages []*host.Page) string {
	var states []string
	for _, p := range pages {
		switch {
		case p.Commits == nil:
		case p.Commits.Journal == nil:
			states = union(states, []string{"no journal"})
		default:
			states = union(states, []string{"journal in use"})
		}
	}
	return strings.Join(states, ", ")
}

func seenSpace(pages []*host.Page) string {
	text, least := "", int64(math.MaxInt64)
	for _, p := range pages {
		for _, d := range p.Directories {
			if d.TotalBytes > 0 && d.FreeBytes < least {
				text, least = printable.Bytes(d.FreeBytes)+" of "+printable.Bytes(d.TotalBytes)+" free", d.FreeBytes
			}
		}
	}
	return text
}

func seenFiles(pages []*host.Page) string {
	text, least := "", int64(math.MaxInt64)
	for _, p := range pages {
		if f := p.Files; f.Open > 0 && f.OpenMax > 0 && f.OpenMax-f.Open < least {
			text, least = fmt.Sprintf("%d of %d open", f.Open, f.OpenMax), f.OpenMax-f.Open
		}
	}
	return text
}

func seenMemory(pages []*host.Page) string {
	text, least := "", int64(math.MaxInt64)
	for _, p := range pages {
		if m := p.Memory; m.LimitBytes > 0 && m.LimitBytes-m.UsedBytes < least {
			text, least = printable.Bytes(m.UsedBytes)+" of "+printable.Bytes(m.LimitBytes)+" used", m.LimitBytes-m.UsedBytes
		}
	}
	return text
}
