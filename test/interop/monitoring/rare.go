package monitoring

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// rareState is a cluster that is hard to bring about with real nodes.
type rareState struct {
	name  string
	nodes map[string][]float64 // the values of a metric on each scraped node
	want  map[string][]float64 // the sum of a panel's last query; empty if it must have no value
}

func rareStates() []rareState {
	const controller = "kafka_controller_kafkacontroller_"
	return []rareState{{
		name: "the third node is cut off, and still reports what it led",
		nodes: map[string][]float64{
			"up": {1, 1, 1}, "kafka_server_raft_metrics_current_leader": {1, 1, -1}, controller + "activecontrollercount": {1, 0, 0},
			controller + "activebrokercount": {2, 2, 3}, controller + "fencedbrokercount": {1, 1, 0},
			"kafka_server_replicamanager_underreplicatedpartitions": {3, 4, 50}, "chronik_storage_alarms": {0, 1, 2},
			`kafka_server_brokertopicmetrics_remotelogsizebytes{topic="a"}`: {10, 20, 50}, `chronik_group_lag_records{group="a"}`: {5, 5, 50},
			"chronik_restore_point_lag_seconds": {7, 9, 50}, "chronik_remote_failing_seconds": {0, 0, 40},
			`chronik_mirror_lag_records{mirror="a"}`: {1, 2, 50}, `chronik_mirror_lag_seconds{mirror="a"}`: {3, 4, 50},
			`chronik_mirror_halted_partitions{mirror="a"}`: {1, 1, 50},
		},
		want: map[string][]float64{
			"Nodes serving": {2}, "Nodes fenced": {1}, "Nodes not scraped": {0}, "Under-replicated": {7}, "Storage alarms": {3},
			"Bytes in the object store": {30}, "Lag in records": {5}, "Restore point lag": {9}, "Object store failing": {40},
			"Mirror lag in records": {3}, "Mirror lag in time": {4}, "Partitions not copied": {2},
		},
	}, {
		name: "the third node serves, and is missing from the targets",
		nodes: map[string][]float64{
			"up": {1, 1}, "kafka_server_raft_metrics_current_leader": {1, 1}, controller + "activecontrollercount": {1, 0},
			controller + "activebrokercount": {3, 3}, controller + "fencedbrokercount": {0, 0},
			"kafka_server_replicamanager_underreplicatedpartitions": {0, 0}, `kafka_log_log_size{topic="a"}`: {10, 10},
			`kafka_server_brokertopicmetrics_messagesin_total{topic="a"}`: {10, 10},

			`chronik_group_lag_records{group="a"}`: {5}, `chronik_group_lag_seconds{group="a"}`: {5},
			`chronik_mirror_lag_records{mirror="a"}`: {1, 2},
		},
		want: map[string][]float64{
			"Nodes serving": {3}, "Nodes not scraped": {1}, "Under-replicated": {}, "Bytes on disk": {}, "Records produced": {},
			"Lag in records": {}, "Lag in time": {}, "Mirror lag in records": {},
		},
	}}
}

// showsRareStates has promtool run the panels' queries on made-up series.
func showsRareStates(c *harness.Check) {
	type object = map[string]any
	v := prometheus("").open(c, "")
	var tests []object
	for _, state := range rareStates() {
		var series, queries []object
		for metric, values := range state.nodes {
			name, label, _ := strings.Cut(strings.TrimSuffix(metric, "}"), "{")
			for node, value := range values {
				series = append(series, object{
					"series": fmt.Sprintf(`%s{job="chronik", instance="%d", %s}`, name, node, label), "values": fmt.Sprintf("%v+0x2", value),
				})
			}
		}
		for title, values := range state.want {
			panels, samples := v.only(title).panels, []object{}
			c.Equal("panels named "+title, len(panels), 1)
			for _, value := range values {
				samples = append(samples, object{"labels": "{}", "value": value})
			}
			last := panels[0].Targets[len(panels[0].Targets)-1]
			queries = append(queries, object{"expr": "sum(" + v.chosen.fill(last.Expr) + ")", "eval_time": "2m", "exp_samples": samples})
		}
		tests = append(tests, object{"name": state.name, "interval": "1m", "input_series": series, "promql_expr_test": queries})
	}
	text, err := json.Marshal(object{"tests": tests})
	c.NoError(err)
	dir, err := os.MkdirTemp("", "chronik-promtool-")
	c.NoError(err)
	defer os.RemoveAll(dir)
	file := c.WriteFile(filepath.Join(dir, "tests.yml"), string(text))
	c.Exec(command.Line{Args: []string{filepath.Join(c.Tools.Prometheus, "promtool"), "test", "rules", file}})
}
