//go:build linux

package faults

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/test/faults/checker"
	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
	"github.com/chronik/chronik/test/faults/plan"
)

// report prints each finished run, and keeps totals.
type report struct {
	out    io.Writer
	target cluster.Target

	judged                      int // faults during which availability was checked
	runs, broken, expected      int
	acked, unknown, read, final int
	injected, effective         map[plan.Kind]int
	journal                     journalUse
	// findings has the lines about the runs that violated a guarantee.
	findings []string
}

// add prints a run.
func (r *report) add(res *result) {
	if r.injected == nil {
		r.injected, r.effective = map[plan.Kind]int{}, map[plan.Kind]int{}
	}
	v := res.checked
	r.runs++
	r.acked, r.unknown, r.read, r.final = r.acked+v.Acked, r.unknown+v.Unknown, r.read+v.Read, r.final+v.Final
	slices.SortFunc(res.impacts, func(a, b impact) int { return cmp.Compare(a.fault.Begin, b.fault.Begin) })
	for _, b := range res.impacts {
		fmt.Fprintln(r.out, "  ", b)
		r.injected[b.fault.Kind]++
		if b.service.partitions > 0 {
			r.judged++
		}
		if b.effective {
			r.effective[b.fault.Kind]++
		}
	}
	for _, what := range mostFrequent(res.errors) {
		fmt.Fprintf(r.out, "   ERROR %5d × %s\n", res.errors[what], what)
	}
	for _, what := range mostFrequent(v.ConsumerErrors) {
		fmt.Fprintf(r.out, "   told consumers %5d × %.200s\n", v.ConsumerErrors[what], what)
	}
	t := v.Transactions
	fmt.Fprintf(r.out, "   transactions: %d committed, %d aborted, %d unknown; %d records copied\n",
		t[history.Acked], t[history.Aborted], t[history.Unknown], v.Copied)
	fmt.Fprintf(r.out, "   %s group: %d records handled, caught up after %.1f s\n", v.ExtraGroup, v.Handled, v.CaughtUp.Seconds())
	var done []string
	for _, name := range slices.Sorted(maps.Keys(v.Operations)) {
		done = append(done, fmt.Sprintf("%d %s", v.Operations[name], name))
	}
	fmt.Fprintf(r.out, "   operations: %s; %d records put, %d left\n", strings.Join(done, ", "), v.Put, v.Served)
	if r.target.HasRegistry() {
		fmt.Fprintf(r.out, "   registry: %d schemas registered, %d reads answered\n", v.Schemas, v.SchemaReads)
	}
	if r.target.SyncsFirst() {
		fmt.Fprintf(r.out, "   journal: %s\n", &res.journal)
		r.journal.add(res.journal)
	}
	if res.probed != (load.ProbeCounts{}) {
		fmt.Fprintf(r.out, "   probe: %d records acknowledged with acks=all, %d with acks=1\n", res.probed.ByAll, res.probed.ByLeader)
	}
	fmt.Fprintf(r.out, "   observer: %d responses to %d client ids checked, %d packets missed\n",
		res.answers.responses, res.answers.clients, res.answers.missedPackets)
	if res.store != nil {
		fmt.Fprintf(r.out, "   tiered storage: the final read got %d offsets from the store\n", res.remoteOnly)
	}
	if res.plan.Controllers > 0 {
		fmt.Fprintf(r.out, "   dedicated controllers: %d; ACLs: %t; restored from the store: %t\n", res.plan.Controllers, res.hasACLs(), res.restored)
	}
	if res.retried != nil {
		fmt.Fprintf(r.out, "   the first attempt to recover: %.400q\n", res.retried)
	}
	if res.mirrored > 0 {
		fmt.Fprintf(r.out, "   mirrors: three topics were copied out, and %d records in\n", res.mirrored)
	}
	fmt.Fprintf(r.out, "seed %d: %d sent, %d acknowledged, %d unknown, %d read, %d in the log, %d commits, %d changes of "+
		"leaders, no acknowledgement for up to %.1f s, recovered after %.1f s: %s\n",
		res.plan.Seed, v.Sent, v.Acked, v.Unknown, v.Read, v.Final, v.Commits, res.leaders,
		v.Stall.Seconds(), res.recovery.Seconds(), r.conclude(res))
}

// anomaliesShownMax is how many anomalies of a kind are printed. verdict.txt has more.
const anomaliesShownMax = 3

// conclude prints a run's anomalies, counts the run, and returns its result as text.
func (r *report) conclude(res *result) string {
	if res.ok() {
		return "ok"
	}
	told := map[checker.Kind]int{}
	var lines []string
	for _, a := range res.checked.Anomalies {
		told[a.Kind]++
		if told[a.Kind] <= anomaliesShownMax {
			lines = append(lines, fmt.Sprint(a))
		}
	}
	lines = append(lines, res.problems...)
	for _, line := range lines {
		fmt.Fprintln(r.out, "  ", line)
	}
	var found []string
	for _, kind := range slices.Sorted(maps.Keys(res.checked.Found)) {
		found = append(found, fmt.Sprintf("%d %s", res.checked.Found[kind], kind))
	}
	if len(res.problems) > 0 {
		found = append(found, fmt.Sprintf("%d problems", len(res.problems)))
	}
	what := strings.Join(found, ", ") + "; see " + res.dir
	if !r.target.SyncsFirst() && slices.ContainsFunc(res.impacts, losesUnsynced) {
		r.expected++
		return "LOST, as expected without an fsync before the acknowledgement: " + what
	}
	r.broken++
	for _, line := range lines {
		r.findings = append(r.findings, fmt.Sprintf("seed %d: %.400s", res.plan.Seed, line))
	}
	return "BROKEN: " + what
}

// losesUnsynced reports whether a fault has discarded data that was not fsynced.
func losesUnsynced(b impact) bool {
	return b.effective && slices.Contains([]plan.Kind{plan.PowerOne, plan.PowerAll, plan.SyncErrors}, b.fault.Kind)
}

// summary prints the totals of all runs.
func (r *report) summary() {
	fmt.Fprintf(r.out, "\n%s: %d runs, %d acknowledged, %d unknown, %d read, %d in the logs\n",
		r.target.Name(), r.runs, r.acked, r.unknown, r.read, r.final)
	for _, kind := range plan.Kinds() {
		if r.injected[kind] > 0 {
			fmt.Fprintf(r.out, "  %-17s injected %3d, effective %3d\n", kind, r.injected[kind], r.effective[kind])
		}
	}
	if r.target.SyncsFirst() {
		fmt.Fprintf(r.out, "  journal: %s\n", &r.journal)
		fmt.Fprintf(r.out, "  availability was checked during %d faults\n", r.judged)
	}
	for _, line := range r.findings { // again, for whoever sees only the end of the output
		fmt.Fprintln(r.out, "  ", line)
	}
	fmt.Fprintf(r.out, "%d runs violated a guarantee", r.broken)
	if r.expected > 0 {
		fmt.Fprintf(r.out, ", %d more lost what was not synced, as expected", r.expected)
	}
	fmt.Fprintln(r.out)
}

// errorMessage returns the message of an error line of a log, without its variable parts. It returns "" for other lines.
func errorMessage(line string) string {
	loud := regexp.MustCompile(`"level":"ERROR"|level=ERROR|^ERROR |\bERR\b|^FATAL |^panic: |^fatal error: `)
	if !loud.MatchString(line) {
		return ""
	}
	if m := regexp.MustCompile(`"msg":"([^"]*)"`).FindStringSubmatch(line); m != nil {
		return m[1]
	}
	short := regexp.MustCompile(`\d+`).ReplaceAllString(strings.TrimSpace(line), "N")
	return short[:min(len(short), 120)]
}

// errorsShownMax is how many distinct errors of a run are printed.
const errorsShownMax = 8

// mostFrequent returns the keys with the highest counts.
func mostFrequent(counts map[string]int) []string {
	keys := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	return keys[:min(len(keys), errorsShownMax)]
}
