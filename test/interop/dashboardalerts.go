package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// promtoolPasses runs the tests of the alerts, and demands one for each.
func promtoolPasses(c *check) {
	promtool := filepath.Join(c.tools.prometheus, "promtool")
	c.Exec(line{Args: []string{promtool, "check", "config", c.tools.monitoring("prometheus.yml")}})
	c.Exec(line{Args: []string{promtool, "test", "rules", c.tools.monitoring("alerts_test.yml")}})
	named := func(file string) (names []string) {
		text, err := os.ReadFile(c.tools.monitoring(file))
		c.NoError(err)
		return slices.Compact(regexp.MustCompile(`Chronik\w+`).FindAllString(string(text), -1))
	}
	c.Equal("alerts with a test", named("alerts_test.yml"), named("alerts.yml"))
}

// rulesHaveSeries demands that every rule can be evaluated, and that the nodes serve each of its
// metrics in every naming. promtool's tests would pass with a misspelt name too.
func (p prometheus) rulesHaveSeries(c *check) {
	var data struct {
		Groups []struct{ Rules []struct{ Query string } }
	}
	c.NoError(p.get(c.Ctx, "rules", &data))
	c.Equal("groups of rules", len(data.Groups), 1)
	selector := regexp.MustCompile(`\{__name__[^}]+\}|\b(kafka|chronik|process)_\w+(\{[^}]+\})?`)
	for _, rule := range data.Groups[0].Rules {
		c.Matches(rule.Query, selector.String())
		for _, series := range selector.FindAllString(rule.Query, -1) {
			p.finds(c, series, namings()...)
		}
		_, err := p.query(c.Ctx, rule.Query)
		c.NoError(err)
	}
}

// isCalm waits until no alert is pending, but for those about the disk of the machine that tests.
func (p prometheus) isCalm(c *check) {
	c.scraped(func(ctx context.Context) error {
		alerts, err := p.query(ctx, `ALERTS{alertname!~"ChronikDisk(Low|Slow)"}`)
		if len(alerts) > 0 {
			return fmt.Errorf("alerts of a healthy cluster: %v", alerts)
		}
		return err
	})
}

// raises waits until alerts are pending. When they fire is left to promtool's tests.
func (p prometheus) raises(c *check, alerts ...string) {
	for _, alert := range alerts {
		p.finds(c, fmt.Sprintf("ALERTS{alertname=%q}", alert), namings()...)
	}
}
