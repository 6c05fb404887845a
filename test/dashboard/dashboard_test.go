package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"

	"github.com/chronik/chronik/internal/testkit/require"
)

func committed(t *testing.T) []byte {
	text, err := os.ReadFile("../../monitoring/dashboard.json")
	require.NoError(t, err)
	return text
}

func TestDashboardIsCurrent(t *testing.T) {
	want, err := generate()
	require.NoError(t, err)
	if !bytes.Equal(committed(t), want) {
		t.Error("monitoring/dashboard.json is out of date: run make dashboard")
	}
}

func TestOnlyLinesOfSingleNodesShowWhileANodeIsNotScraped(t *testing.T) {
	for _, r := range rows() {
		for _, g := range r.graphs {
			for _, l := range g.lines {
				ofOneNode := strings.Contains(l.legend, perNode) || strings.HasPrefix(l.expression, "max("+controller)
				if !ofOneNode && (!strings.HasSuffix(l.expression, whole("")) || !strings.HasSuffix(g.description, needsAll)) {
					t.Errorf("%s: the line %s needs whole and needsAll, or a part of it passes for all", g.title, l.legend)
				}
			}
		}
	}
}

// strictFaults returns the unknown fields, missing ones and wrong types that the SDK finds. Its strict reader returns an
// error even if that list is empty.
func strictFaults(t *testing.T, text []byte) (faults cog.BuildErrors) {
	if err := new(dashboard.Dashboard).UnmarshalJSONStrict(text); !errors.As(err, &faults) {
		require.NoError(t, err)
	}
	return faults
}

func TestDashboardFitsGrafanasSchema(t *testing.T) {
	runtime := cog.NewRuntime()
	runtime.RegisterPanelcfgVariant(stat.VariantConfig())
	runtime.RegisterPanelcfgVariant(timeseries.VariantConfig())
	runtime.RegisterDataqueryVariant(prometheus.VariantConfig())
	text := committed(t)
	if faults := strictFaults(t, text); len(faults) > 0 {
		t.Error(faults)
	}
	for _, field := range []string{"gridPos", "expr", "graphMode", "fillOpacity"} {
		if len(strictFaults(t, bytes.ReplaceAll(text, []byte(`"`+field+`"`), []byte(`"misspelt"`)))) == 0 {
			t.Errorf("the strict reader does not check %s", field)
		}
	}
	var read dashboard.Dashboard
	require.NoError(t, json.Unmarshal(text, &read))
	require.NoError(t, read.Validate())

	var panels []dashboard.Panel
	for _, p := range read.Panels {
		if p.RowPanel != nil {
			panels = append(panels, p.RowPanel.Panels...)
		} else {
			panels = append(panels, *p.Panel)
		}
	}
	if len(panels) == 0 {
		t.Fatal("no panel was read")
	}
	for _, p := range panels {
		if *p.Description == "" || *p.FieldConfig.Defaults.Unit == "" || *p.Datasource.Uid != "${datasource}" {
			t.Errorf("%s lacks a description, a unit, or the data source of the menu", *p.Title)
		}
		if p.GridPos.X+p.GridPos.W > gridWidth {
			t.Errorf("%s does not fit the grid: %+v", *p.Title, *p.GridPos)
		}
	}
}
