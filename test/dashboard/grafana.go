package main

import (
	"encoding/json"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
	"github.com/grafana/grafana-foundation-sdk/go/units"
)

// gridWidth is the number of columns of Grafana's grid.
const gridWidth = 24

// generate returns the dashboard as JSON.
func generate() ([]byte, error) {
	all := dashboard.StringOrArrayOfString{String: new("$__all")}
	b := dashboard.NewDashboardBuilder("chronik").Uid("chronik").Tags([]string{"chronik", "kafka"}).
		Description("Health, throughput, latency, lag, disks, tiered storage and mirrors of one chronik cluster.").
		Time("now-1h", "now").Refresh("30s").Tooltip(dashboard.DashboardCursorSyncCrosshair).
		WithVariable(dashboard.NewDatasourceVariableBuilder("datasource").Label("Data source").Type("prometheus")).
		WithVariable(menu("job", "Job", "chronik_build_info")).
		WithVariable(menu("namespace", "Namespace", `chronik_build_info{job="$job"}`).
			Description("It stays empty if the targets have no such label.")).
		WithVariable(menu("topic", "Topic", series("kafka_log_log_size")).Multi(true).IncludeAll(true).AllValue(".+").
			Current(dashboard.VariableOption{Text: dashboard.StringOrArrayOfString{String: new("All")}, Value: all}))
	var id uint32
	nextID := func() uint32 { id++; return id }
	for _, r := range rows() {
		header := dashboard.NewRowBuilder(r.title).Id(nextID())
		var panels []cog.Builder[dashboard.Panel]
		for _, f := range r.figures {
			panels = append(panels, f.panel().Id(nextID()).Span(uint32(gridWidth/len(r.figures))))
		}
		for i, g := range r.graphs {
			panels = append(panels, g.panel().Id(nextID()).Span(graphWidth(i, len(r.graphs))))
		}
		// Grafana keeps the panels of a folded row inside it, and those of an open row after it.
		if r.folded {
			for _, p := range panels {
				header.WithPanel(p)
			}
			panels = nil
		}
		b.WithRow(header.Collapsed(r.folded))
		for _, p := range panels {
			b.WithPanel(p)
		}
	}
	built, err := b.Build()
	if err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(built, "", "  ")
	return append(text, '\n'), err
}

// graphWidth fills each line of the grid: with three graphs first if their number is odd, and then with two.
func graphWidth(index, count int) uint32 {
	if count%2 == 1 && index < 3 {
		return gridWidth / 3
	}
	return gridWidth / 2
}

func dataSource() common.DataSourceRef {
	return common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}
}

// menu offers the values that a label has had in the dashboard's time range, so it also lists a cluster that is down.
func menu(label, title, selector string) *dashboard.QueryVariableBuilder {
	query := "label_values(" + selector + ", " + label + ")"
	return dashboard.NewQueryVariableBuilder(label).Label(title).Datasource(dataSource()).Query(dashboard.StringOrMap{String: &query}).
		Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(dashboard.VariableSortAlphabeticalAsc)
}

func query(index int, expression string) *prometheus.DataqueryBuilder {
	return prometheus.NewDataqueryBuilder().Datasource(dataSource()).RefId(string(rune('A' + index))).Expr(expression)
}

// panel asks only for the present, since a range would keep showing the last value of a cluster that is gone. The lowest
// step is neutral, because Grafana gives its color to a missing value.
func (f figure) panel() *stat.PanelBuilder {
	steps := []dashboard.Threshold{{Color: "text"}}
	for value, color := range f.colors {
		steps = append(steps, dashboard.Threshold{Value: new(float64(value)), Color: color})
	}
	return stat.NewPanelBuilder().Title(f.title).Description(f.description).Datasource(dataSource()).Height(4).
		WithTarget(query(0, f.expression).Instant()).Unit(units.Short).NoValue("Unknown").
		ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"last"})).
		GraphMode(common.BigValueGraphModeNone).ColorMode(common.BigValueColorModeValue).Orientation(common.VizOrientationAuto).
		ColorScheme(dashboard.NewFieldColorBuilder().Mode(dashboard.FieldColorModeIdThresholds)).
		Thresholds(dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(steps))
}

func (g graph) panel() *timeseries.PanelBuilder {
	p := timeseries.NewPanelBuilder().Title(g.title).Description(g.description).Datasource(dataSource()).Height(8).
		Unit(g.unit).Min(0).FillOpacity(10).
		Legend(common.NewVizLegendOptionsBuilder().ShowLegend(true).DisplayMode(common.LegendDisplayModeList).
			Placement(common.LegendPlacementBottom)).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending))
	for i, l := range g.lines {
		p.WithTarget(query(i, l.expression).LegendFormat(l.legend).Range())
	}
	return p
}
