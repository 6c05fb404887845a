package apply

import (
	"strings"

	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/apply/plan"
)

// page returns the function that shows a plan.
func page(p *plan.Plan) func(*cli.Page) {
	return func(page *cli.Page) {
		counts := map[plan.Action]int{}
		for _, s := range p.Steps {
			counts[s.Action]++
			addStep(page, s)
		}
		for _, warning := range p.Warnings {
			page.Line("%s %s", cli.Warn("Warning:"), warning)
		}
		if len(p.Steps) == 0 {
			page.Line("The cluster matches the files.")
			return
		}
		page.Line("Steps: %d to create, %d to change, %d to delete.", counts[plan.Create], counts[plan.Alter], counts[plan.Delete])
		if flags := consents(p); len(flags) > 0 {
			page.Line("Applying them needs %s.", strings.Join(flags, " and "))
		}
	}
}

func addStep(page *cli.Page, s *plan.Step) {
	colour := map[plan.Action]func(string) cli.Cell{plan.Create: cli.Good, plan.Alter: cli.Warn, plan.Delete: cli.Bad}[s.Action]
	page.Line("%s %s", colour(string(s.Action)), s.Key)
	for _, c := range s.Changes {
		switch {
		case c.From == nil:
			page.Line("  + %s: %s", c.Name, units.Explain(c.Name, *c.To))
		case c.To == nil:
			page.Line("  - %s: %s", c.Name, units.Explain(c.Name, *c.From))
		default:
			page.Line("  ~ %s: %s -> %s", c.Name, units.Explain(c.Name, *c.From), units.Explain(c.Name, *c.To))
		}
	}
	for _, warning := range s.Warnings {
		page.Line("  %s %s", cli.Warn("!"), warning)
	}
	for _, u := range s.Unread {
		page.Line("  %s Group %s has not read %d of them.", cli.Bad("!"), u.Group, u.Records)
	}
	for _, note := range s.Notes {
		page.Line("    %s", note)
	}
	page.Line("")
}
