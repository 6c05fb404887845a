package harness

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// scrapeMax is how long a node may take to serve its metrics, under any load.
const scrapeMax = 30 * time.Second

// Metrics are values by series: a name, and its labels in braces if it has any.
type Metrics map[string]float64

// Scrape returns the metrics of some chronik nodes, added up.
func Scrape(ctx context.Context, nodes ...*cluster.Node) (Metrics, error) {
	ctx, cancel := context.WithTimeout(ctx, scrapeMax)
	defer cancel()
	all := Metrics{}
	for _, n := range nodes {
		page, err := AdminPage(ctx, n, "/metrics")
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(page)) {
			series, number, ok := strings.CutLast(line, " ")
			if !ok || line[0] == '#' {
				continue
			}
			value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
			if err != nil {
				return nil, fmt.Errorf("node %d, /metrics: %q: %w", n.ID, line, err)
			}
			all[series] += value
		}
	}
	return all, nil
}

// Sum returns the sum of a metric over all its labels and over some chronik nodes. name may also be one series.
func Sum(ctx context.Context, name string, nodes ...*cluster.Node) (sum float64, _ error) {
	all, err := Scrape(ctx, nodes...)
	found := false
	for series, value := range all {
		if series == name || strings.HasPrefix(series, name+"{") {
			sum, found = sum+value, true
		}
	}
	if err == nil && !found {
		err = fmt.Errorf("there is no metric %s", name)
	}
	return sum, err
}
