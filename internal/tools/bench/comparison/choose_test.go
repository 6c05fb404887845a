package comparison

import (
	"slices"
	"strings"
	"testing"
)

func TestChoose(t *testing.T) {
	for names, want := range map[string]string{
		"partitions":   "start steady backlog few-full keyed-full few keyed light slow-disk java many",
		"many":         "few many",
		"backlog":      "start steady backlog",
		"small one":    "start one small",
		"read":         "start large read",
		"hundreds":     "start plain hundreds",
		"transactions": "start transactions",
		"failover":     "start killed dead",
		"start":        "start",
		"lz4 shares":   "start queue redelivery lz4",
	} {
		var got []string
		for _, scenario := range chosen(strings.Fields(names)...) {
			for _, s := range scenario.Shapes {
				got = append(got, s.Short)
			}
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q: %q", names, got)
		}
	}
	all := Scenarios(DefaultSizes())
	if got := Names(chosen()); !slices.Equal(got, Names(all)) {
		t.Errorf("no names: %q", got)
	}
	const released = "callers one small large read transaction transactions spread plain hundreds committed secured few keyed light " +
		"slow-disk keyed-full few-full java steady backlog many queue redelivery heartbeats join partitions failover"
	if _, err := Choose(all, strings.Fields(released)); err != nil {
		t.Error(err)
	}
	if _, err := Choose(all, []string{"smal"}); err == nil || !strings.Contains(err.Error(), `"smal" is none of start, cluster, `) {
		t.Error(err)
	}
}
