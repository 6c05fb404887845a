package cli

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/loss"
)

// Account adds a command's account of loss to the page.
func (p *Page) Account(a loss.Account) {
	lines := accountLines(a)
	if len(a) == 0 {
		p.Line("Lost: nothing.")
	} else {
		p.Line("%s", Warn("Lost:"))
	}
	for _, line := range lines {
		p.Line("  %s", line)
	}
}

// ConfirmLoss shows an account and asks the question, unless --yes was given. The caller has checked the account's exceptions.
func (e *Env) ConfirmLoss(a loss.Account, question string, notes ...string) error {
	return e.ConfirmList(append(accountLines(a), notes...), question)
}

// noticesShown is how many names one line has.
const noticesShown = 20

// accountLines returns a line for each entry. The expected losses of a topic's partitions share a line, since a failover has one
// for every partition. So do notices with the same reason.
func accountLines(a loss.Account) (lines []string) {
	for len(a) > 0 {
		e := a[0]
		n := 1
		for ; n < len(a) && sameNotice(e, a[n]); n++ {
			switch {
			case e.Name == loss.All:
				e.Kind += ", " + a[n].Kind
			case n < noticesShown:
				e.Name += "; " + a[n].Name
			case n == noticesShown:
				e.Name += "; and more, which --format json lists"
			}
		}
		for ; n < len(a) && alike(e, a[n]); n++ {
			e.Offsets = new(e.Offsets.Plus(*a[n].Offsets))
			if e.Committed != nil {
				e.Committed = new(*e.Committed + *a[n].Committed)
			}
		}
		a = a[n:]
		if n > 1 && !e.Notice {
			e.Kind, e.Name, e.Records = fmt.Sprint(n, " partitions of topic"), e.Records.Topic, nil
		}
		line := fmt.Sprintf("%s %s: %s", e.Kind, e.Name, e.Detail())
		if e.Notice && e.Name == loss.All {
			line = e.Kind + ": " + e.Detail()
		}
		if e.Side != "" {
			line = e.Side + ", " + line
		}
		if e.Committed != nil {
			line += fmt.Sprint("; committed records: ", *e.Committed)
		} else if e.Offsets != nil {
			line += "; offsets: " + e.Offsets.String()
		}
		lines = append(lines, line)
	}
	return lines
}

// alike reports whether two entries are expected losses of one topic's records, for the same reason.
func alike(a, b loss.Entry) bool {
	counted := a.Records != nil && b.Records != nil && a.Offsets != nil && b.Offsets != nil && (a.Committed == nil) == (b.Committed == nil)
	return counted && a.Kind == loss.KindPartition && a.Expected && b.Expected &&
		a.Records.Topic == b.Records.Topic && a.Side == b.Side && a.Reason == b.Reason
}

// sameNotice reports whether two notices differ only in their names, or are both about a whole row.
func sameNotice(a, b loss.Entry) bool {
	return a.Notice && b.Notice && a.Side == b.Side && a.Detail() == b.Detail() && (a.Kind == b.Kind || a.Name == loss.All)
}
