package publish

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/saved"
	"github.com/chronik/chronik/internal/tools/bench/stats"
)

const plotTitle = "End-to-end latency against throughput: one node, records of 1 KiB"

// The plot's size, and the edges of its area, in pixels.
const (
	width, height = 790, 420
	left, right   = 80.0, 600.0
	top, bottom   = 50.0, 360.0
)

// plotLine is one percentile of one system, at the rates that it sustained.
type plotLine struct {
	system int
	label  string
	median bool
	points []point
}

type point struct{ rate, milliseconds float64 }

// ladderLines returns the lines of the ladder of rates.
func ladderLines(all []saved.Measurement, whole report.Comparison) (lines []plotLine) {
	rates := map[string]float64{} // by the load's description
	for _, m := range all {
		if m.Load == comparison.Ladder {
			rates[m.Name] = m.Rate
		}
	}
	for i, s := range whole.Systems {
		for _, percentile := range []string{"p99", "p50"} {
			l := plotLine{system: i, label: s.Name + ", " + percentile, median: percentile == "p50"}
			for _, r := range whole.Rows {
				load, figure, _ := strings.Cut(r.What, ": ")
				if ms := stats.Median(r.Values[i]); rates[load] > 0 && ms > 0 && strings.HasSuffix(figure, percentile) {
					l.points = append(l.points, point{rates[load], ms})
				}
			}
			if len(l.points) > 0 {
				lines = append(lines, l)
			}
		}
	}
	return lines
}

// canvas is an SVG document with a linear axis of rates, and a logarithmic one of latencies.
type canvas struct {
	strings.Builder
	rateMax   float64
	low, high float64 // the powers of ten at the ends of the latency axis
}

func (c *canvas) x(rate float64) float64 { return left + (right-left)*rate/c.rateMax }
func (c *canvas) y(ms float64) float64 {
	return bottom - (bottom-top)*(math.Log10(ms)-c.low)/(c.high-c.low)
}

func (c *canvas) put(format string, args ...any) { fmt.Fprintf(&c.Builder, format+"\n", args...) }

func (c *canvas) text(x, y float64, anchor, text string) {
	c.put(`<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`, x, y, anchor, html.EscapeString(text))
}

// plot draws at least one line.
func plot(lines []plotLine) string {
	var rates, latencies []float64
	for _, l := range lines {
		for _, p := range l.points {
			rates, latencies = append(rates, p.rate), append(latencies, p.milliseconds)
		}
	}
	decade := func(ms float64) float64 { return math.Floor(math.Log10(ms)) }
	c := &canvas{rateMax: slices.Max(rates), low: decade(slices.Min(latencies)), high: decade(slices.Max(latencies)) + 1}
	c.put(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13">`,
		width, height)
	c.put(`<title>%s</title><rect width="%d" height="%d" fill="white"/>`, plotTitle, width, height)
	c.text((left+right)/2, top-26, "middle", plotTitle)
	slices.Sort(rates)
	c.axes(slices.Compact(rates))
	for i, l := range lines {
		c.line(l, top+10+22*float64(i))
	}
	c.put("</svg>")
	return c.String()
}

func (c *canvas) axes(rates []float64) {
	for power := c.low; power <= c.high; power++ {
		for _, step := range []float64{1, 2, 5} {
			if ms := step * math.Pow(10, power); step == 1 || power < c.high {
				c.put(`<path d="M%g %.1fH%g" stroke="#ddd"/>`, left, c.y(ms), right)
				c.text(left-8, c.y(ms)+4, "end", fmt.Sprintf("%.6g ms", ms))
			}
		}
	}
	for _, rate := range rates {
		c.put(`<path d="M%.1f %gV%g" stroke="#ddd"/>`, c.x(rate), top, bottom)
		c.text(c.x(rate), bottom+20, "middle", report.Number(rate))
	}
	c.text((left+right)/2, bottom+44, "middle", "records a second; a rate that was not sustained has no point")
}

// line draws a line, and its entry of the legend at a height.
func (c *canvas) line(l plotLine, legendY float64) {
	colours := []string{"#d55e00", "#0072b2", "#009e73", "#777777"} // distinct also for the colour-blind
	colour := colours[l.system%len(colours)]
	style := fmt.Sprintf(`fill="none" stroke="%s" stroke-width="2"`, colour)
	if l.median {
		style += ` stroke-dasharray="5 4"`
	}
	var corners []string
	for _, p := range l.points {
		x, y := c.x(p.rate), c.y(p.milliseconds)
		corners = append(corners, fmt.Sprintf("%.1f,%.1f", x, y))
		c.put(`<circle cx="%.1f" cy="%.1f" r="3.5" fill="%s"/>`, x, y, colour)
	}
	c.put(`<polyline points="%s" %s/>`, strings.Join(corners, " "), style)
	c.put(`<path d="M%g %gh23" %s/>`, right+12, legendY, style)
	c.text(right+40, legendY+4, "start", l.label)
}
