package table

import (
	"io"
	"math"
	"strings"
	"testing"
	"time"
)

func TestTheTableHasMediansRangesAndEmptyCells(t *testing.T) {
	figures := New("Title", "A", "unused", "B")
	for _, value := range []float64{3, 1.5, 200} {
		figures.Row("rate").Add("A", value).Set("goal", "≥ 2")
	}
	figures.Row("a|b").Add("B", 7).AddPercentiles([]time.Duration{time.Second, 0}, 50, 100)
	figures.Notef("%d runs", 3)
	const want = `### Title

|      |               A | B | goal | p50 ms | max ms |
|------|----------------:|--:|------|-------:|-------:|
| rate | 3 (1.50 to 200) |   | ≥ 2  |        |        |
| a\|b |                 | 7 |      |      0 |  1,000 |

- 3 runs

`
	var got strings.Builder
	figures.Print(&got)
	if got.String() != want {
		t.Errorf("got\n%s", &got)
	}
}

func TestACellShowsMedianLeastAndGreatest(t *testing.T) {
	for want, samples := range map[string][]float64{
		"7":                    {7},
		"2.50 (1 to 4)":        {4, 1, 3, 2},
		"11.2 (9.80 to 1,234)": {11.23, 1234.4, 9.8},
		"–":                    {math.NaN()}, // an average of nothing, such as the bytes per fsync of a load that only reads
	} {
		row := New("").Row("start")
		for _, sample := range samples {
			row.Add("ms", sample)
		}
		if got := row.cell("ms"); got != want {
			t.Errorf("%v prints as %q, want %q", samples, got, want)
		}
	}
}

func TestTheManualGetsNoGoalsAndNoDetails(t *testing.T) {
	figures := New("Title")
	figures.Row("rate").Add("A", 3).Set("goal", "≥ 2")
	figures.Row("files").Add("B", 7).Detail()
	figures.Notef("one run")
	out := &Collector{Writer: io.Discard}
	figures.Print(out)
	if got := out.ForManual(); got != "|      | A |\n|------|--:|\n| rate | 3 |\n\n- one run\n\n" {
		t.Errorf("got\n%s", got)
	}
}
