package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/testkit/sim"
	"github.com/chronik/chronik/internal/testkit/sim/mistakes"
)

// row is a line of the report.
type row struct {
	what  string
	count int
}

// statRows returns the report's rows, grouped by subject.
func statRows(s sim.Stats) []row {
	return []row{
		{"faults at random times", s.Faults},
		{"faults at protocol steps", s.Ambushes},
		{"crashes", s.Crashes},
		{"clean shutdowns", s.CleanStops},
		{"acks=1 batches in planned work", s.AckedByLeader},
		{"catch-ups before a handover", s.CatchUps},
		{"yields of unfit leaders", s.Yields},
		{"batches lost in power losses", s.LostBatches},
		{"disks emptied", s.EmptiedDisks},
		{"disks failed or full", s.DiskErrors},
		{"batches corrupted", s.CorruptBatches},
		{"  of them found", s.CorruptFound},
		{"messages lost", s.LostMessages},
		{"streams broken", s.BrokenStreams},
		{"controllers", s.Controllers},
		{"metadata quorum member changes", s.MemberChanges},
		{"reassignments completed", s.Moves},
		{"sends throttled", s.Throttled},
		{"unclean elections", s.UncleanElections},
		{"  committed batches lost", s.UncleanlyLost},
		{"brokers fenced", s.Fenced},
		{"answers without a controller", s.Backed},
		{"answers held for a promise", s.HeldAnswers},
		{"leader elections", s.Elections},
		{"log truncations", s.Truncations},
		{"ISR changes proposed", s.Proposals},
		{"  of them applied", s.ISRChanges},
		{"ISR members lost", s.LostMembers},
		{"  of them readmitted", s.Readmitted},
		{"batches acknowledged", s.Acked},
		{"  of them checked", s.Compared},
		{"batches read", s.Reads},
		{"transactions begun", s.Transactions},
		{"  reported as committed", s.Committed},
		{"  reported as aborted", s.Aborted},
		{"assignments given to members", s.Assignments},
		{"group members fenced", s.FencedMembers},
		{"classic groups converted", s.Upgrades},
		{"  and converted back", s.Downgrades},
		{"standby and warm-up tasks given", s.Standbys},
		{"offset commits accepted", s.OffsetCommits},
		{"offset commits refused", s.RefusedCommits},
		{"records given to share consumers", s.Deliveries},
		{"  redelivered", s.Redeliveries},
		{"  accepted or rejected", s.ShareAcks},
		{"  dead letters", s.DeadLetters},
		{"calls to the object store failed", s.FailedCalls},
		{"remote logs committed", s.Manifests},
		{"local starts raised", s.Evictions},
		{"leaders started over", s.Skips},
		{"restore points", s.RestorePoints},
		{"objects swept", s.Swept},
		{"events", s.Events},
	}
}

// report writes the totals and each violation.
func (t *totals) report(out io.Writer, o options, cpu time.Duration) error {
	var b strings.Builder
	for _, r := range statRows(t.stats) {
		fmt.Fprintf(&b, "%-36s %14s\n", r.what, grouped(uint64(r.count)))
	}
	took := time.Since(t.began)
	fmt.Fprintf(&b, "%-36s %14.1f\n", "virtual hours", t.stats.Virtual.Hours())
	if t.seeds > 0 && cpu > 0 {
		fmt.Fprintf(&b, "%-36s %14.2f\n", "virtual hours per CPU second", t.stats.Virtual.Hours()/cpu.Seconds())
		fmt.Fprintf(&b, "%-36s %14.1f\n", "CPU milliseconds per seed", cpu.Seconds()*1000/float64(t.seeds))
	}
	fmt.Fprintf(&b, "%-36s %14s (seed %d)\n", "slowest seed", t.slowestTook.Round(time.Millisecond), t.slowest)
	fmt.Fprintf(&b, "%-36s %16x\n", "all traces", t.traces)
	for _, r := range t.broken {
		fmt.Fprintf(&b, "\nseed %d breaks %v\n  %s\n  %s\n", r.Seed, r.Violation, r.Plan, replayCommand(&r, o))
	}
	fmt.Fprintf(&b, "\n%s seeds from %d in %s: %d broken\n", grouped(t.seeds), o.from, took.Round(time.Millisecond), len(t.broken))
	_, err := io.WriteString(out, b.String())
	return err
}

// replayCommand returns the command line that prints a seed's trace.
func replayCommand(r *sim.Result, o options) string {
	more := ""
	if o.plant != "" {
		more = " -plant " + o.plant
	}
	if r.Groups {
		more += " -groups"
	}
	if o.calm {
		more += " -calm"
	}
	return fmt.Sprintf("go run ./cmd/chronik-sim%s -replay %d", more, r.Seed)
}

// grouped formats a number with thousands separators.
func grouped(n uint64) string {
	digits := strconv.FormatUint(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// listPlants lists the mistakes that can be planted.
func listPlants(out io.Writer) error {
	var b strings.Builder
	for _, m := range mistakes.Table() {
		fmt.Fprintf(&b, "%-*s  %s\n", plantWidth(), m.Name, m.What)
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// plantWidth returns the length of the longest mistake name.
func plantWidth() int {
	width := 0
	for _, m := range mistakes.Table() {
		width = max(width, len(m.Name))
	}
	return width
}
