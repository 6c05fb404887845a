package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

// The checks whose facts cost a request for every few hundred groups or partitions, and are gathered only on demand.
const (
	TransactionsName = "cluster.transactions"
	GroupsName       = "cluster.groups"
)

// openNoticeable is longer than the transactions of Kafka Streams last. openLong is the default of transaction.timeout.ms.
const openNoticeable, openLong = 2 * time.Second, time.Minute

// unknownWorkload reports why groups or transactions are not, or not all, known. A denial is only a note, because a user for
// monitoring need not have rights on them.
func unknownWorkload(f *Facts, out *findings, what string, err error, needs ...string) {
	switch {
	case f.QuorumLost():
		out.withoutQuorum()
	case !f.Answers():
		out.unchecked("not all nodes were reached", "See "+reachName+".")
	case survey.Denied(err):
		note := withheld("ACLs hide "+what+" from this user", needs...)
		note.Status, note.Meaning = Note, "They are not checked."
		out.add(note)
	case err != nil:
		out.unchecked(what+" were not read: "+err.Error(), "Fix the other findings, and run doctor again.")
	}
}

// heldPartitions is one transaction with the partitions in which it is open.
type heldPartitions struct {
	transactions.OpenTransaction
	places []transactions.Place
}

// checkTransactions reports hanging transactions, and those that have been open for long, with the groups that wait for them.
func checkTransactions(f *Facts, out *findings) {
	unknownWorkload(f, out, "open transactions", f.TransactionsErr, "READ on all topics", "DESCRIBE on all transactional ids")
	if f.TransactionsErr == nil && f.Answers() && f.Restricted { // transactions are found through the topics
		unknownWorkload(f, out, "some transactions", kerr.TopicAuthorizationFailed, describeTopics)
	}
	var all []*heldPartitions
	byProducer := make(map[int64]*heldPartitions)
	for _, h := range f.Transactions {
		switch t := byProducer[*h.ProducerID]; {
		case h.Hangs: // it is aborted in each partition separately
			all = append(all, &heldPartitions{h, []transactions.Place{h.Place}})
		case t != nil:
			t.places = append(t.places, h.Place)
		case ageOf(h) >= openNoticeable:
			t = &heldPartitions{h, []transactions.Place{h.Place}}
			all, byProducer[*h.ProducerID] = append(all, t), t
		}
	}
	waiting, findings := waitingGroups(f), make([]Finding, len(all))
	for i, t := range all {
		findings[i] = t.finding(waiting)
	}
	slices.SortStableFunc(findings, func(a, b Finding) int { return cmp.Compare(b.Status, a.Status) })
	for _, finding := range findings[:min(len(findings), survey.NamedMax)] {
		out.add(finding)
	}
	if len(findings) > survey.NamedMax {
		out.add(Finding{
			Status: findings[survey.NamedMax].Status, What: fmt.Sprintf("%d more transactions are open", len(findings)-survey.NamedMax),
			Meaning: blocksReaders, Remedy: "List them.",
			Commands: append(run("chronik txn list --state ongoing"), run("chronik txn find-hanging --older-than 0")...),
		})
	}
}

const blocksReaders = "Consumers with isolation.level=read_committed get nothing that was written after its first record."

func ageOf(h transactions.OpenTransaction) time.Duration {
	return time.Duration(*cmp.Or(h.AgeMs, new(int64))) * time.Millisecond
}

// waitingGroups returns the groups whose next record is in an open transaction, by partition.
func waitingGroups(f *Facts) map[transactions.Place][]*groups.Summary {
	waiting := make(map[transactions.Place][]*groups.Summary)
	for _, g := range f.Groups {
		for _, p := range g.Lag {
			if at := (transactions.Place{Topic: p.Topic, Partition: int32(p.Partition)}); p.Blocked {
				waiting[at] = append(waiting[at], g)
			}
		}
	}
	return waiting
}

func (t *heldPartitions) finding(waiting map[transactions.Place][]*groups.Summary) Finding {
	var blocked []*groups.Summary
	for _, at := range t.places {
		blocked = append(blocked, waiting[at]...)
	}
	slices.SortFunc(blocked, func(a, b *groups.Summary) int { return cmp.Compare(a.Group, b.Group) })
	finding := Finding{
		Status: Note, Meaning: blocksReaders,
		Commands: []string{t.AbortCommand()},
	}
	if t.Hangs {
		finding.Status, finding.Remedy = Critical, "No coordinator will end it. Abort it."
		finding.What = fmt.Sprintf("a transaction of producer %d hangs at offset %d of partition %s", *t.ProducerID, t.StartOffset, t.Place)
	} else {
		finding.What = fmt.Sprintf("transaction %q has been open for %s in %s", *t.ID, ageOf(t.OpenTransaction).Round(time.Second),
			survey.Named("partition", t.places))
		finding.Remedy = fmt.Sprintf("It ends when its producer commits, or after %s. If the producer is stuck or gone, abort it.",
			time.Duration(*t.TimeoutMs)*time.Millisecond)
		if ageOf(t.OpenTransaction) >= openLong && slices.ContainsFunc(blocked, hasMembers) {
			finding.Status = Warning
		}
	}
	if len(blocked) > 0 {
		finding.What += ", and holds up " + survey.Named("group", quotedNames(slices.Compact(blocked)))
	}
	return finding
}

func hasMembers(g *groups.Summary) bool { return g.CheckEmpty() != nil }

func quotedNames(summaries []*groups.Summary) (names []string) {
	for _, g := range summaries {
		names = append(names, strconv.Quote(g.Group))
	}
	return names
}

// checkGroups reports groups that are stuck, too slow or stopped, those that have lost records to retention or to the delivery limit,
// and running groups that do not commit.
func checkGroups(f *Facts, out *findings) {
	unknownWorkload(f, out, "groups", f.GroupsErr, "DESCRIBE on all groups")
	if f.GroupsErr == nil && f.Answers() && slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.limited() }) {
		// Such a user's list of groups leaves out those that the user may not describe, without an error.
		unknownWorkload(f, out, "some groups", kerr.ClusterAuthorizationFailed, describeCluster)
	}
	checkProgress(f, out)
	checkDiscards(f, out)
	checkDeadLetters(f, out)
	report := func(finding Finding, is func(*groups.Summary) bool) {
		matching := slices.DeleteFunc(slices.Clone(f.Groups), func(g *groups.Summary) bool { return !is(g) })
		if len(matching) == 0 {
			return
		}
		finding.What += survey.Named("group", quotedNames(matching))
		for _, g := range matching[:min(len(matching), survey.NamedMax)] {
			finding.Commands = append(finding.Commands, g.DescribeCommand())
		}
		out.add(finding)
	}
	// A single offset may be a transaction's marker, which a consumer need not commit.
	lost := func(g *groups.Summary) bool {
		return slices.ContainsFunc(g.Lag, func(p insight.PartitionLag) bool { return p.Deleted > 1 })
	}
	const skipped = "Its consumers go on where auto.offset.reset says, and never get those records."
	report(Finding{
		Status: Warning, What: "records were deleted before they were read by ", Meaning: skipped,
		Remedy: "Unless the topic was trimmed, raise its retention or consume faster. See where:",
	}, func(g *groups.Summary) bool { return lost(g) && hasMembers(g) })
	report(Finding{
		Status: Note, What: "records were deleted before they were read by the stopped ", Meaning: skipped,
		Remedy: "Start its consumers, or delete the group if it is no longer used. See where:",
	}, func(g *groups.Summary) bool { return lost(g) && !hasMembers(g) })
	report(Finding{
		Status: Note, What: "partitions with records have no committed offset of ",
		Meaning: "A consumer is stuck at the first record, does not commit, or started at the end. A restart may skip records.",
		Remedy:  "Look at the consumers of those partitions:",
	}, func(g *groups.Summary) bool { return g.Uncommitted > 0 && hasMembers(g) })
	report(Finding{
		Status: Note, What: "records wait for the stopped ", Meaning: "That is normal for a batch job between its runs.",
		Remedy: "Otherwise start the consumers. See where they would go on:",
	}, func(g *groups.Summary) bool { return g.Diagnosis.Verdict == insight.Stopped && !lost(g) })
}

// checkProgress reports the groups whose diagnosis is an alarm.
func checkProgress(f *Facts, out *findings) {
	alarming := slices.DeleteFunc(groups.WorstFirst(f.Groups), func(g *groups.Summary) bool { return !g.Diagnosis.Alarm })
	for _, g := range alarming[:min(len(alarming), survey.NamedMax)] {
		d := g.Diagnosis
		finding := Finding{
			Status: Warning, What: fmt.Sprintf("group %q is %s", g.Group, d.Verdict.Words()), Meaning: d.Evidence, Remedy: d.Remedy,
			Commands: []string{g.DescribeCommand()},
		}
		if d.Verdict == insight.Stuck {
			finding.Commands = append(finding.Commands, g.ShowRecord())
		}
		out.add(finding)
	}
	if more := len(alarming) - survey.NamedMax; more > 0 {
		out.add(Finding{
			Status: Warning, What: fmt.Sprintf("more groups are stuck or too slow: %d", more), Meaning: "They fall further behind.",
			Remedy: "List them.", Commands: run("chronik group list"),
		})
	}
}

// checkDiscards reports share groups whose records reach the delivery limit with neither back-off nor dead letters.
func checkDiscards(f *Facts, out *findings) {
	byGroup, records := make(map[string]bool), int64(0)
	for _, n := range f.Nodes {
		if n.Report == nil {
			continue
		}
		for _, d := range n.Report.Discards {
			byGroup[d.Group], records = true, records+d.Records
		}
	}
	if records == 0 {
		return
	}
	finding := Finding{
		Status: Warning,
		Meaning: "Without back-off, a consumer that fails for a second uses up all deliveries of its records. " +
			"Without a dead-letter topic, nothing shows which they were.",
		Remedy: "Set errors.deadletterqueue.topic.name, or a back-off:",
	}
	var names []string
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		names = append(names, strconv.Quote(group))
		if len(names) <= survey.NamedMax {
			finding.Commands = append(finding.Commands, run("chronik group config set %s share.retry.backoff.ms=5s", group)...)
		}
	}
	finding.What = fmt.Sprintf("records have used up their deliveries and were dropped by %s (records: %d)",
		survey.Named("share group", names), records)
	out.add(finding)
}

// checkDeadLetters reports share groups whose dead-letter topics do not take their records. On a standby that is usual.
func checkDeadLetters(f *Facts, out *findings) {
	for _, status := range []Status{Warning, Note} {
		var names, reasons, commands []string
		for _, p := range f.DeadLetters {
			if p.Mirrored == (status == Note) {
				names, reasons = append(names, strconv.Quote(p.Group)), union(reasons, []string{p.Reason})
				commands = append(commands, run("chronik group config list %s deadletter", p.Group)...)
			}
		}
		if len(names) > 0 {
			out.add(Finding{
				Status: status, What: "dead letters are not written for " + survey.Named("share group", names),
				Meaning:  "Records that are rejected or delivered too often leave no trace.",
				Remedy:   "Remove the cause: " + strings.Join(reasons[:min(len(reasons), survey.NamedMax)], "; ") + ". Then check:",
				Commands: commands[:min(len(commands), survey.NamedMax)],
			})
		}
	}
}
