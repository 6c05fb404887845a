package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// grafanaDashboard is what the suite needs of a file of Grafana.
type grafanaDashboard struct {
	Panels     []grafanaPanel
	Templating struct{ List []grafanaVariable }
}

type grafanaPanel struct {
	Title   string
	Targets []grafanaTarget
	Panels  []grafanaPanel // of a collapsed row
}

type grafanaTarget struct{ Expr, LegendFormat string }

// queryingPanels returns the panels that have an expression, also those inside of rows.
func queryingPanels(panels []grafanaPanel) (all []grafanaPanel) {
	for _, panel := range panels {
		panel.Targets = slices.DeleteFunc(slices.Clone(panel.Targets), func(t grafanaTarget) bool { return t.Expr == "" })
		if len(panel.Targets) > 0 {
			all = append(all, panel)
		}
		all = append(all, queryingPanels(panel.Panels)...)
	}
	return all
}

// dashboardFile is a file below -dashboards, and its data source.
type dashboardFile struct {
	path   string
	source prometheus
}

// openDashboards starts a Prometheus for each naming that has files. Their expressions select
// no job, so in a shared one they would also find the series of other namings.
func openDashboards(c *harness.Check, programs *cluster.Cluster, admins []string) (files []dashboardFile) {
	for _, names := range namings() {
		paths, err := filepath.Glob(filepath.Join(c.Options.Dashboards, names, "*.json"))
		c.NoError(err)
		if len(paths) == 0 {
			continue
		}
		source := startPrometheus(c, programs, admins, names)
		for _, path := range paths {
			files = append(files, dashboardFile{path, source})
		}
	}
	if len(files) == 0 {
		c.Failf("%s has no dashboards: put the .json files into a subdirectory named one of %v", c.Options.Dashboards, namings())
	}
	return files
}

// showsData checks a number from every expression, but for the panels that docs/reference/metrics.md lists.
func (f dashboardFile) showsData(c *harness.Check) {
	var dashboard grafanaDashboard
	c.NoError(json.Unmarshal([]byte(c.ReadFile(f.path)), &dashboard))
	panels, listed, shown := queryingPanels(dashboard.Panels), emptyPanels(metricsPage(c)), 0
	if len(panels) == 0 {
		c.Failf("no panel has an expression")
	}
	c.Within(scrapeTimeout, 200*time.Millisecond, func() error {
		values, err := f.source.choose(c.Ctx, dashboard.Templating.List)
		if err != nil {
			return err
		}
		var faults []error
		shown = 0
		for _, panel := range panels {
			if err := f.source.draws(c.Ctx, panel, values); err == nil {
				shown++
			} else if !errors.Is(err, errNoData) || !slices.Contains(listed, panel.Title) {
				faults = append(faults, fmt.Errorf("panel %q: %w", panel.Title, err))
			}
		}
		return errors.Join(faults...)
	})
	fmt.Printf("%s: %d of %d panels have data\n", f.path, shown, len(panels))
}

var errNoData = errors.New("no data")

// draws runs the expressions of a panel. The comparison with -Inf drops NaN, which cannot be drawn.
func (p prometheus) draws(ctx context.Context, panel grafanaPanel, values variableValues) error {
	var empty []error
	for _, target := range panel.Targets {
		expression := values.fill(target.Expr)
		series, err := p.query(ctx, "("+expression+"\n) > -Inf")
		if err != nil {
			return err
		}
		if len(series) == 0 {
			empty = append(empty, fmt.Errorf("%w from %s", errNoData, expression))
		}
	}
	return errors.Join(empty...)
}
