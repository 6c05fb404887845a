package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/test/interop/harness"
)

// window is the range of all rates. It holds the whole run, so a rate times the window is a known total, however
// slowly the load was written.
const window = time.Hour

// bounds are the least and the greatest value that is right.
type bounds struct{ low, high float64 }

func exactly[N int | int64 | float64](n N) bounds { return bounds{float64(n), float64(n)} }

// sizeOf is the size of some records in a log, where headers add a little.
func sizeOf(records int) bounds {
	return bounds{float64(records * recordBytes), 1.05 * float64(records*recordBytes)}
}

// rateOf is the rate of a counter that has grown by a total. Prometheus extrapolates beyond the first and the last
// sample, which adds less with each further scrape.
func rateOf[N int | float64](total N) bounds {
	rate := float64(total) / window.Seconds()
	return bounds{0.98 * rate, 1.15 * rate}
}

// lines are what a panel must show, by legend. The legend of a single figure is "".
type lines map[string]bounds

// anyOther is the key of the bounds for all lines that are not named. Without it, there must be none.
const anyOther = "*"

// view is a dashboard with a choice in each of its menus.
type view struct {
	prometheus
	panels []grafanaPanel
	chosen variableValues
}

func ownDashboard(c *harness.Check) (d grafanaDashboard) {
	c.NoError(json.Unmarshal([]byte(c.ReadFile(monitoringFile(c.Tools, "dashboard.json"))), &d))
	return d
}

// open shows one cluster in chronik's dashboard, with "All" in the menus that have it.
func (p prometheus) open(c *harness.Check, namespace string) view {
	d := ownDashboard(c)
	chosen := variableValues{"job": "chronik", "namespace": namespace, "__rate_interval": "1h"}
	for _, v := range d.Templating.List {
		if v.IncludeAll {
			chosen[v.Name] = v.AllValue
		}
	}
	return view{p, queryingPanels(d.Panels), chosen}
}

// with returns the view with another value of a variable.
func (v view) with(variable, value string) view {
	v.chosen = maps.Clone(v.chosen)
	v.chosen[variable] = value
	return v
}

// only returns the view without the other panels.
func (v view) only(titles ...string) view {
	v.panels = slices.DeleteFunc(slices.Clone(v.panels), func(p grafanaPanel) bool { return !slices.Contains(titles, p.Title) })
	return v
}

// shows waits until each panel has shown what is expected of its title. Panels and expectations must match one to one.
// expect is called for each attempt, since leaders move and processes grow.
func (v view) shows(c *harness.Check, expect func() (map[string]lines, error)) {
	var titles []string
	for _, p := range v.panels {
		titles = append(titles, p.Title)
	}
	slices.Sort(titles)
	pending := slices.Clone(v.panels)
	c.Within(harness.SettleTimeout, 300*time.Millisecond, func() error {
		want, err := expect()
		if err != nil {
			return err
		}
		c.Equal("panels with an expectation", slices.Sorted(maps.Keys(want)), titles)
		var faults []error
		pending = slices.DeleteFunc(pending, func(p grafanaPanel) bool {
			err := v.compare(c.Ctx, p, want[p.Title])
			if err != nil {
				faults = append(faults, fmt.Errorf("panel %q: %w", p.Title, err))
			}
			return err == nil
		})
		return errors.Join(faults...)
	})
}

// showsFixed is shows for some of the panels, with values that do not change.
func (v view) showsFixed(c *harness.Check, want map[string]lines) {
	v.only(slices.Collect(maps.Keys(want))...).shows(c, func() (map[string]lines, error) { return want, nil })
}

var legendLabel = regexp.MustCompile(`\{\{\w+\}\}`)

// compare runs the queries of a panel. It leaves out internal topics, whose sizes the load does not decide.
func (v view) compare(ctx context.Context, panel grafanaPanel, want lines) error {
	got := map[string]float64{}
	for _, target := range panel.Targets {
		series, err := v.query(ctx, v.chosen.fill(target.Expr))
		if err != nil {
			return err
		}
		for _, s := range series {
			legend := legendLabel.ReplaceAllStringFunc(target.LegendFormat, func(use string) string { return s.labels[strings.Trim(use, "{}")] })
			if _, twice := got[legend]; twice {
				return fmt.Errorf("two lines are named %q", legend)
			}
			if !strings.HasPrefix(s.labels["topic"], "__") {
				got[legend] = s.value
			}
		}
	}
	right := true
	for legend := range want {
		_, shown := got[legend]
		right = right && (shown || legend == anyOther)
	}
	for legend, value := range got {
		b, expected := want[legend]
		if !expected {
			b, expected = want[anyOther]
		}
		right = right && expected && b.low <= value && value <= b.high
	}
	return harness.ErrorUnless(right, "got %v, want %v", got, want)
}
