package metrics

import (
	"bytes"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	prometheus "github.com/prometheus/common/model"

	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/testkit/require"
)

// scraped is what Prometheus's parser makes of one scrape.
type scraped map[string]*dto.MetricFamily

func parse(t testing.TB, m *metrics.Metrics) scraped {
	t.Helper()
	return parseIn(t, m, nil)
}

// parseIn scrapes in the dialect that the parameters of /metrics select.
func parseIn(t testing.TB, m *metrics.Metrics, query url.Values) scraped {
	t.Helper()
	d, err := metrics.ParseDialect(query)
	require.NoError(t, err)
	var text bytes.Buffer
	require.NoError(t, m.Write(&text, d))
	parser := expfmt.NewTextParser(prometheus.LegacyValidation)
	all, err := parser.TextToMetricFamilies(&text)
	require.NoError(t, err)
	return all
}

// values are the series of a family as "a=b,c=d", with their values.
func (s scraped) values(name string) map[string]float64 {
	all := map[string]float64{}
	for _, m := range s[name].GetMetric() {
		value := m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetUntyped().GetValue()
		if h := m.GetHistogram(); h != nil {
			value = float64(h.GetSampleCount())
		}
		all[labelsOf(m)] = value
	}
	return all
}

func labelsOf(m *dto.Metric) string {
	var pairs []string
	for _, p := range m.GetLabel() {
		pairs = append(pairs, fmt.Sprintf("%s=%s", p.GetName(), p.GetValue()))
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}

// series are the values of a family by their labels.
type series = map[string]float64

func (s scraped) expect(t *testing.T, want map[string]series) {
	t.Helper()
	for name, values := range want {
		if got := s.values(name); !maps.Equal(got, values) {
			t.Errorf("%s is %v, want %v", name, got, values)
		}
	}
}

// has checks some series of some families.
func (s scraped) has(t *testing.T, want map[string]map[string]float64) {
	t.Helper()
	for name, series := range want {
		for labels, value := range series {
			if got, ok := s.values(name)[labels]; !ok || got != value {
				t.Errorf("%s{%s} is %v (written: %t), want %v", name, labels, got, ok, value)
			}
		}
	}
}
