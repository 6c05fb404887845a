package kubernetes

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/chronik/chronik/packaging/check"
)

func offline(t *testing.T, verb string, more ...string) []string {
	return append([]string{"helm", verb, check.Released(t, "chronik-*.tgz"), "--kube-version", "1.25.0", "--set", "image.repository=a"},
		more...)
}

func TestChartLintsAndRefusesWhatCannotWork(t *testing.T) {
	check.Begin(t)
	check.Run(t, offline(t, "lint", "--strict", "--values", "testdata/production.yaml")...)
	for values, want := range map[string]string{
		"replicas=2": "replicas is below voters", "voters=1": "which no other can join", "replica=3": "schema",
		`settings.log\.dirs=/a`: "the chart decides log.dirs", "image.repository=": "set image.repository",
		"external.type=NodePort": "everybody who reaches it", `rackLabel=a,settings.broker\.rack=b`: "the chart decides broker.rack",
		"sasl.secretName=a,external.type=LoadBalancer,external.host=a": "put {id} into external.host",
		"sasl.secretName=a,http.enabled=true":                          "passwords would cross the network",
		"dashboard.labels.grafana_dashboard=1":                         "want string", "prometheusRule.enable=true": "schema",
		"tls.secretName=a,http.enabled=true": "http.ssl.keystore.location=/etc/chronik/tls",
	} {
		out, _ := check.Try(offline(t, "template", "--set", values)...)
		check.Contains(t, out, want)
	}
}

func TestChartLeavesUserAndGroupToOpenShift(t *testing.T) {
	check.Begin(t)
	out := check.Run(t, offline(t, "template", "--api-versions", "security.openshift.io/v1")...)
	if strings.Contains(out, `"fsGroup"`) || strings.Contains(out, "runAsUser") {
		t.Error(out)
	}
}

func TestChartCarriesTheDashboardAndTheAlerts(t *testing.T) {
	check.Begin(t)
	if out := check.Run(t, offline(t, "template")...); strings.Contains(out, "monitoring.yaml") {
		t.Error("the dashboard or the rules are on by default")
	}
	render := func(values string) string {
		return check.Run(t, offline(t, "template", "--show-only", "templates/monitoring.yaml", "--set", values)...)
	}
	// The template writes each field as JSON on one line.
	decode := func(manifest, field string, into any) {
		_, rest, _ := strings.Cut(manifest, "\n"+field+": ")
		check.Must(t, json.NewDecoder(strings.NewReader(rest)).Decode(into))
	}

	var files map[string]string
	out := render("dashboard.enabled=true")
	decode(out, "data", &files)
	check.Contains(t, out, `"grafana_dashboard":"1"`)
	if strings.TrimSpace(files["chronik.json"]) != strings.TrimSpace(check.Read(t, "../../../monitoring/dashboard.json")) {
		t.Error("the ConfigMap differs from monitoring/dashboard.json")
	}
	out = render("dashboard.enabled=true,dashboard.labels.boards=ours,dashboard.annotations.folder=Kafka")
	check.Contains(t, out, `"boards":"ours"`)
	check.Contains(t, out, `annotations: {"folder":"Kafka"}`)

	var spec struct {
		Groups []struct{ Rules []struct{ Alert string } }
	}
	out = render("prometheusRule.enabled=true,prometheusRule.labels.release=ours")
	decode(out, "spec", &spec)
	check.Contains(t, out, `"release":"ours"`)
	check.Contains(t, out, "{{ $labels.instance }} is down")
	want := regexp.MustCompile(`- alert: \w+`).FindAllString(check.Read(t, "../../../monitoring/alerts.yml"), -1)
	if len(spec.Groups) != 1 || len(spec.Groups[0].Rules) != len(want) {
		t.Errorf("the PrometheusRule has %v, want %v", spec.Groups, want)
	}
}
