package cli

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
)

func TestAccountSumsUpExpectedLosses(t *testing.T) {
	state := func(ends ...loss.Number) loss.State {
		var topic loss.Topic
		for _, end := range ends {
			topic.Partitions = append(topic.Partitions, loss.Partition{Start: loss.Exactly(0), End: end})
		}
		return loss.State{Topics: map[string]loss.Topic{"t": topic}}
	}
	five := loss.Exactly(5)
	var p Page
	p.Account(loss.Of(time.Time{}, loss.Side{
		Name: "the source", Before: state(loss.AtLeast(7), loss.Exactly(6), five), After: state(five, five), Intent: loss.Intent{loss.Ends: ""},
	}))
	const want = "Lost:\n" +
		"  the source, 2 partitions of topic t: the log will end before these records; offsets: unknown (at least 3)\n" +
		"  the source, partition t-2: it is left out (offsets 0 to 4); offsets: 5\n"
	if got := string(p.render(false)); got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestNoticesShareALineOnlyIfTheirOffsetsAreEqual(t *testing.T) {
	var a loss.Account
	for i, end := range []int{1, 1, 5} {
		a.Add(loss.KindTransaction, string(rune('a'+i)), "it is open").Records = &loss.Records{From: loss.Exactly(0), End: loss.Exactly(end)}
	}
	lines := accountLines(a.AsNotices())
	if len(lines) != 2 || lines[0] != "transaction a; b: it is open (offsets 0 to 0)" || lines[1] != "transaction c: it is open (offsets 0 to 4)" {
		t.Errorf("got %q", lines)
	}
}
