package monitoring

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
)

// panelSeries is a line of panels.csv, which explains the fields.
type panelSeries struct{ dashboard, panel, use, labels, metric, reporterMetric string }

func readPanels(c *harness.Check) (all []panelSeries) {
	file, err := os.Open(filepath.Join(c.Tools.Checkout(), "test", "interop", "monitoring", "panels.csv"))
	c.NoError(err)
	defer file.Close()
	reader := csv.NewReader(file)
	reader.Comment, reader.FieldsPerRecord = '#', 6
	rows, err := reader.ReadAll()
	c.NoError(err)
	for _, r := range rows {
		c.Matches(r[2], `^(value|rate)(>0)?$`)
		all = append(all, panelSeries{r[0], r[1], r[2], r[3], r[4], r[5]})
	}
	return all
}

// selector selects the series in a job, by all the labels of targets that any panel selects by.
func (s panelSeries) selector(job string) string {
	metric := s.metric
	if job == "reporter" {
		metric = cmp.Or(s.reporterMetric, metric)
	}
	var matchers strings.Builder
	matchers.WriteString(`namespace!="", container="kafka", strimzi_io_cluster="chronik", strimzi_io_name="chronik-kafka"`)
	if s.dashboard != "Kafka Exporter" { // its series are of the whole cluster
		matchers.WriteString(`, kubernetes_pod_name=~"chronik-.+"`)
	}
	for label := range strings.FieldsSeq(s.labels) {
		matchers.WriteString(", " + label + `!=""`)
	}
	return fmt.Sprintf("%s{job=%q, %s}", metric, job, matchers.String())
}

// expression has a series if the panel has a number to show. NaN passes no comparison.
func (s panelSeries) expression(job string) string {
	use, loaded := strings.CutSuffix(s.use, ">0")
	expression := s.selector(job)
	if use == "rate" {
		expression = "rate(" + expression + "[5m])"
	}
	if loaded {
		return expression + " > 0"
	}
	return expression + " >= 0"
}

func metricsPage(c *harness.Check) string {
	return c.ReadFile(filepath.Join(c.Tools.Checkout(), "docs", "reference", "metrics.md"))
}

// emptyPanels returns the panels that docs/reference/metrics.md lists as always empty.
func emptyPanels(page string) (titles []string) {
	_, table, _ := strings.Cut(page, "| panel that stays empty |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, row := range regexp.MustCompile(`(?m)^\| ([^|]+) \| \w`).FindAllStringSubmatch(table, -1) {
		titles = append(titles, row[1])
	}
	return titles
}

// showsPanels checks that exactly the panels that docs/reference/metrics.md lists are empty, and that the page's
// counts are right.
func (p prometheus) showsPanels(c *harness.Check, job string) {
	page := metricsPage(c)
	all, empty := readPanels(c), emptyPanels(page)
	for _, title := range empty {
		if !slices.ContainsFunc(all, func(s panelSeries) bool { return s.panel == title }) {
			c.Failf("docs/reference/metrics.md lists the panel %q, which no dashboard has", title)
		}
	}
	panels := map[string][]string{} // by dashboard
	for _, s := range all {
		if slices.Contains(empty, s.panel) {
			series, err := p.query(c.Ctx, s.selector(job))
			c.NoError(err)
			c.Equal("series of "+s.panel, len(series), 0)
		} else {
			p.finds(c, s.expression(job), job)
		}
		if s.panel != "menus" && !slices.Contains(panels[s.dashboard], s.panel) {
			panels[s.dashboard] = append(panels[s.dashboard], s.panel)
		}
	}
	for _, dashboard := range slices.Sorted(maps.Keys(panels)) {
		titles := panels[dashboard]
		shown := slices.DeleteFunc(slices.Clone(titles), func(title string) bool { return slices.Contains(empty, title) })
		if row := fmt.Sprintf("| %s | `names=%s` | %d of %d |", dashboard, job, len(shown), len(titles)); !strings.Contains(page, row) {
			c.Failf("docs/reference/metrics.md lacks the row %s", row)
		}
	}
}
