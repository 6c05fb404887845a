package scripts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// detail says how much is printed.
type detail int

const (
	nothing detail = iota
	// outcomes leaves out the routine of replication: messages between replicas, fsyncs, and what followers append.
	outcomes
	everything
)

// routineIf returns the detail of a line that is routine only if it repeats an earlier one.
func routineIf(repeats bool) detail {
	if repeats {
		return everything
	}
	return outcomes
}

// ruleNames has a line for each rule of controller/election_rules.go, by its number.
var ruleNames = [...]string{
	1:  "an unclean election takes the best of its candidates",
	2:  "wait for the former leader",
	3:  "wait a moment for all members that are up",
	4:  "wait for enough answers",
	5:  "after a crash, wait for the rest of the ISR",
	6:  "after a crash, take only the best log",
	7:  "take the preferred replica",
	8:  "take the best log among the willing members",
	9:  "wait briefly before taking a reluctant member",
	10: "take the best log",
	11: "the winner stands",
	12: "wait briefly for members that may have the acknowledged records",
	13: "elect the former leader again, so that its successor can catch up",
}

// say adds a line of output, after the time if that has moved.
func (c *cluster) say(level detail, subject, text string) {
	if level > c.shown {
		return
	}
	if c.now.After(c.printedAt) {
		c.printedAt = c.now
		c.output = append(c.output, fmt.Sprintf("-- at %s", c.now.Sub(c.began)))
	}
	c.output = append(c.output, fmt.Sprintf("%-16s %s", subject, text))
}

func (n *node) say(level detail, format string, args ...any) {
	n.c.say(level, nameOf(n.id), fmt.Sprintf(format, args...))
}

func (n *node) printToProducer(text string) {
	n.c.say(outcomes, fmt.Sprintf("%d -> producer", n.id), text)
}

func (c *cluster) printMessage(level detail, from, to model.NodeID, text string) {
	c.say(level, strings.ReplaceAll(nameOf(from)+" -> "+nameOf(to), "node ", ""), text)
}

// printRuling prints the rules that have decided, unless they are the same as before and still name no winner.
func (c *cluster) printRuling(r controller.Ruling, commands []controller.Command) {
	elects := slices.ContainsFunc(commands, func(command controller.Command) bool {
		_, ok := command.(controller.ElectLeaders)
		return ok
	})
	if r == c.ruling && !elects {
		return
	}
	c.ruling = r
	for _, rule := range []int{r.Rule, r.LastWord} {
		switch {
		case rule >= len(ruleNames):
			c.fail("rule %d has no name in ruleNames", rule)
		case rule > 0:
			c.say(outcomes, nameOf(controllerID), fmt.Sprintf("rule %d: %s", rule, ruleNames[rule]))
		}
	}
}

// printChanges prints how the metadata has changed.
func (c *cluster) printChanges(old, next *meta.Image) {
	for _, n := range c.nodes {
		switch was, is := old.Brokers.ByID(n.id), next.Brokers.ByID(n.id); {
		case was.Epoch != is.Epoch:
			c.say(outcomes, "metadata", nameOf(n.id)+" has registered anew")
		case was.Fenced && !is.Fenced:
			c.say(outcomes, "metadata", nameOf(n.id)+" is unfenced")
		case !was.Fenced && is.Fenced:
			c.say(outcomes, "metadata", nameOf(n.id)+" is fenced")
		case !was.Leaving && is.Leaving:
			c.say(outcomes, "metadata", nameOf(n.id)+" is leaving")
		}
	}
	if is := describePartition(next); is != describePartition(old) {
		c.say(outcomes, "metadata", is)
	}
}

func (c *cluster) printState() {
	c.say(outcomes, "metadata", describePartition(c.image))
	for _, n := range c.nodes {
		n.say(outcomes, "%s", n.describe())
	}
}

func (n *node) describe() string {
	if !slices.Contains(n.c.image.Topics.ByName(topicName).Partitions[0].Replicas, n.id) {
		return "has no replica"
	}
	text := "log " + describeLog(n.log.records)
	if n.log.synced < n.log.EndOffset() {
		text += fmt.Sprintf(", fsynced to end %d", n.log.synced)
	}
	text += fmt.Sprintf(", normal epoch %d", n.normal)
	switch {
	case !n.up:
		return text + ", down"
	case n.replica == nil:
		return text + ", starting"
	}
	return fmt.Sprintf("%s, high watermark %d", text, n.replica.HighWatermark())
}

func nameOf(party model.NodeID) string {
	if party == controllerID {
		return "controller"
	}
	return fmt.Sprintf("node %d", party)
}

func describePartition(image *meta.Image) string {
	t := image.Topics.ByName(topicName)
	p, leader := &t.Partitions[0], "no leader"
	if p.Leader != model.NoNode {
		leader = fmt.Sprintf("leader %d", p.Leader)
	}
	text := fmt.Sprintf("epoch %d, %s, ISR %v", p.LeaderEpoch, leader, p.ISR)
	if elections := t.UncleanIn(0); p.LeaderEpoch == elections.Unclean {
		text += ", after an unclean election"
	} else if p.LeaderEpoch == elections.Doubtful {
		text += ", after a doubtful election"
	}
	return text
}

// describeLog returns, for example, "[0-9 of epoch 4, 10 of epoch 6]".
func describeLog(records []model.LeaderEpoch) string {
	var runs []string
	from := 0
	for i, epoch := range records {
		if i+1 == len(records) || records[i+1] != epoch {
			runs = append(runs, fmt.Sprintf("%s of epoch %d", describeRange(model.Offset(from), model.Offset(i+1)), epoch))
			from = i + 1
		}
	}
	return "[" + strings.Join(runs, ", ") + "]"
}

// describeRange returns "10-11" for [10, 12), and "10" for [10, 11).
func describeRange(from, end model.Offset) string {
	if end == from+1 {
		return fmt.Sprintf("%d", from)
	}
	return fmt.Sprintf("%d-%d", from, end-1)
}

func describeOffsets(from, end model.Offset) string {
	if end == from+1 {
		return "offset " + describeRange(from, end)
	}
	return "offsets " + describeRange(from, end)
}

func (b batch) String() string {
	if b.acksAll {
		return describeOffsets(b.from, b.end) + " (acks=all)"
	}
	return describeOffsets(b.from, b.end) + " (acks=1)"
}

func describeMessage(m replica.Message, records int) string {
	switch m.Kind {
	case replica.Position:
		return fmt.Sprintf("Position: last epoch %d, end %d", m.LastEpoch, m.End)
	case replica.Diverged:
		return fmt.Sprintf("Diverged: the nearest epoch that I have is %d, with end %d", m.LastEpoch, m.End)
	case replica.Agreed:
		return fmt.Sprintf("Agreed: the logs match to end %d; I was elected with end %d", m.End, m.ElectedEnd)
	case replica.Data:
		if records == 0 {
			return fmt.Sprintf("Data: high watermark %d", m.HighWatermark)
		}
		return fmt.Sprintf("Data: %s, high watermark %d", describeOffsets(m.End, m.End+model.Offset(records)), m.HighWatermark)
	case replica.Ack:
		if !m.Normal {
			return fmt.Sprintf("Ack: end %d, not normal yet", m.End)
		}
		return fmt.Sprintf("Ack: end %d", m.End)
	}
	return fmt.Sprintf("%+v", m)
}

func describeProposal(change replica.Change) string {
	var isr []model.NodeID
	for _, m := range change.ISR {
		isr = append(isr, m.Node)
	}
	return fmt.Sprintf("proposes the ISR %v", isr)
}

func describeQuestion(q controller.QuestionItem) string {
	if q.CatchUp {
		return fmt.Sprintf("asks for a catch-up of node %d", q.Successor)
	}
	return fmt.Sprintf("asks for its log, in epoch %d", q.LeaderEpoch)
}

func describeAnswer(a replica.Answer) string {
	text := fmt.Sprintf("answers: normal epoch %d, end %d", a.NormalEpoch, a.End)
	if a.Unconfirmed {
		text += ", unconfirmed"
	}
	if a.Acknowledged > 0 {
		text += fmt.Sprintf("; led epoch %d, and may have acknowledged to end %d", a.LedEpoch, a.Acknowledged)
	}
	return text
}
