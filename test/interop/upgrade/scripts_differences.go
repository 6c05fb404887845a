package upgrade

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
)

// difference is a line of an old script that rightly gives another result today.
type difference struct {
	script   string
	was, now string // how the line begins, and what takes the place of that beginning. Of several such lines it is the last.
}

// sometimes begins the new form of a line whose old form fails only in some runs, such as when its node is the active controller.
const sometimes = "# The old line fails only in some runs.\n"

// scriptDifferences returns the differences, by the last release that has the line. Each group says why it is right: a wrong result
// was corrected, a hole was closed, or prose was reworded. Anything else is a break, and is fixed in the product.
//
// One difference has no line here. A destructive command refuses an empty CHRONIK_BROKERS, which could send it to another cluster.
// Scripts empty it because they cannot unset it, so the test program unsets it for them.
func scriptDifferences() map[string][]difference {
	const devAtInfo = "exec sh run.sh --nodes 3 --kafka-port $PORT --log-level info\n"
	return map[string][]difference{
		"0.7": differencesOf07(),
		"0.6": {
			// Reworded: the help of recover has numbered steps.
			{"chronik/no_quorum", `stdout 'in\splace of "raft-cluster". Then start it`, `stdout 'in place of "raft-cluster".\n.*Start the node`},
		},
		"0.5": {
			// Corrected: a topic that the source had deleted failed health, and was named as a fault. A recreated one still halts if its
			// old copy could not be undeleted.
			{"chronik/examples_mirror", "stdout '^(Still halted|Not copied yet, and may halt again): clicks-0: '", "stdout 'old is resumed'"},
			{"chronik/examples_mirror", "! stdout 'is resumed'", "! stdout 'Still halted'"},
			{"chronik/remedies_mirror", "eventually '^degraded(?s:.*)mirror old has halted in topic orders' chronik cluster health",
				"eventually '^healthy(?s:.*)keeps topic orders' chronik cluster health\n" +
					"chronik cluster config set delete.topic.grace.ms=0 --yes\nchronik topic create orders -p 1 -b $KAFKA\n" +
					"eventually '^State +halted' chronik mirror status old"},
			// Prose: an effect is shown below its cause, which alone has commands. JSON has the same findings as before.
			{"chronik/doctor", `eventually '^WARNING node 3: down(?s:.*)^WARNING under-replicated: replicas are out of sync in partitions orders-0'`,
				`eventually '^WARNING node 3: down(?s:.*)^  - 3 partitions have replicas out of sync'`},
			{"chronik/doctor_outages", `suggested '^WARNING node 3: down(?s:.*)^CRITICAL no leader for partition single-\d\n.*\n`,
				`suggested '^CRITICAL node 3: down(?s:.*)without a leader: single-\d\n.*\n`},
			{"chronik/doctor_outages", `suggested '^CRITICAL node 3: .* free\n  Producers are refused: (?s:.*)^CRITICAL node 3: stalled in partition`,
				`suggested '^CRITICAL node 3: .* free\n  Producers are refused: .*\n  - node 3 has stalled replicas.*:`},
			{"chronik/stalled", `eventually '^WARNING under-replicated: replicas are out of sync in partition orders-0'`,
				`eventually '^WARNING node 3: down(?s:.*)^  - 1 partition has replicas out of sync'`},
			{"chronik/remedies_single", `stdout '^CRITICAL no leader for partition`,
				`stdout '^CRITICAL node 1: has a damaged replica.*\n.*\n  - .* without a leader:`},
			{"chronik/remedies_single", "remedy health 'journalctl", "# remedy health 'journalctl"},
			{"chronik/remedies_cluster", "remedy health 'chronik topic describe'", "# remedy health 'chronik topic describe'"},
			// Corrected: a node that was never ready would only fail again, and nodes that were started by hand may still run.
			{"chronik-server/dev", "stdout '^Start it again in another terminal:", "stdout ' before it was ready:"},
			{"chronik-server/dev", "stderr '^chronik-server: no node", "stderr '^chronik-server: none of the nodes that dev started"},
			// Reworded: the manual says "active controller".
			{"chronik/node", `eventually '( up +(voter|leader)`, `eventually '( up +(voter|active-controller)`},
			{"chronik/node", `eventually '\A.*\n([345] .* up +(voter|leader)`,
				`eventually '\A.*\n([345] .* up +(voter|active-controller)`},
			{"chronik/node", `eventually '^2 .* cordoned +\w+`, sometimes + `eventually '^2 .* cordoned +\S+`},
			{"chronik/node", `eventually '^2 .* up +\w+`, sometimes + `eventually '^2 .* up +\S+`},
			// Reworded: tables show sizes and durations with their units.
			{"chronik/access", "cmp stdout quotas", `stdout '\A.*\n.* 1000\nuser=alice +producer_byte_rate +1572864 \(1.50 MiB/s\)\n.* 1000\n\z'`},
			{"chronik/apply_consequences", `stdout '~ retention.ms: -1 ->`, `stdout '~ retention.ms: -1 \(no limit\) ->`},
			{"chronik/examples_apply", "cmp stdout first.txt", `stdout '^  \+ retention.ms: 604800000 \(7d\)$'`},
			{"chronik/backup", `stdout 'orders +2 +3 +\d+ +-\nprices +1 +3 +\d+`, `stdout 'orders +2 +3 +\d+ B +-\nprices +1 +3 +\d+ B`},
			{"chronik/cluster", `eventually '1000000 +cluster +1,3 .*\n.* 2000000 +node +2 +1000000 \(`,
				`eventually '1000000 \(977 KiB\) +cluster +1,3 .*\n.* 2000000 \(1.91 MiB\) +node +2 +1000000 \(977 KiB, `},
			{"chronik/examples_policy", `stdout '^payments.old +retention.ms.max=2592000000 +-1`,
				`stdout '^payments.old +retention.ms.max=2592000000 \(30d\) +-1 \(no limit\)`},
			{"chronik/examples_tiered", `eventually '^0 +0 +10 +[1-9]\d* +[1-9]\d* +0 `,
				`eventually '^0 +0 +10 +[1-9]\S* \S*B +[1-9]\S* \S*B +0 B `},
			{"chronik/examples_tiered", `eventually '^0 +0 +10 +[1-9]\d* +[1-9]\d* +[1-9]\d* `,
				`eventually '^0 +0 +10( +[1-9]\S* \S*B){3} `},
			{"chronik/examples_tiered", `eventually '^0 +[1-9]\d* +31599 +\d+ +[1-9]\d{6} +0 `,
				`eventually '^0 +[1-9]\d* +31599 +\S+ \S*B +\d\.\d\d MiB +0 B `},
			{"chronik/queue", `stdout 'share.retry.backoff.max.ms +900000`, `stdout 'share.retry.backoff.max.ms +900000 \(15m\)`},
			{"chronik/queue", `stdout 'share.retry.backoff.ms +600000`, `stdout 'share.retry.backoff.ms +600000 \(10m\)`},
		},
		"0.4": {
			// Corrected: a cluster whose object store fails was called healthy.
			{"chronik/examples_tiered", `eventually '^warning: node 1 cannot use`, `eventually '^  node 1 cannot use`},
			{"chronik/examples_tiered", "chronik cluster health\n", "chronik cluster health --skip store\n"},
			// Corrected: after a promotion, both registries gave the next id, 8, to different schemas.
			{"chronik/schema_move", "chronik schema show 8 ", "chronik schema show own "},
			// Reworded.
			{"chronik/examples_restore", "stdout 'not tiered, and come back empty", "stdout 'not tiered, and are restored empty"},
			{"chronik/examples_restore", "stderr 'another kind", "stderr 'different URL scheme"},
		},
		"0.3": {
			// Prose: the log of dev has its nodes' routine lines only on request, as the scripts of 0.4 demand.
			{"chronik-server/dev", `stderr '^node 2 \|`, devAtInfo + `stderr '^node 2 \|`},
			// Prose: the doctor has more checks to count, and the setting has got a default for the whole cluster.
			{"chronik/doctor", `eventually '^19 checks: 13 ok, 6 skipped`, `eventually '^\d+ checks: \d+ ok, \d+ skipped`},
			{"chronik-server/settings", "stdout '^  default  false", "stdout '^  without  false"},
			// Reworded.
			{"chronik/access", "stdout 'wants its token", "stdout 'requires a token"},
			{"chronik/doctor", `eventually '^WARNING node 3: down(?s:.*)^WARNING copies are out of sync in partitions orders-0'`,
				`eventually '^WARNING node 3: down(?s:.*)^  - 3 partitions have replicas out of sync'`},
			{"chronik/doctor", "eventually '^CRITICAL the metadata quorum has no leader", "eventually '^CRITICAL the metadata quorum is lost"},
			{"chronik/doctor_host", "eventually '^host.latency .* median .* syncs", "eventually '^host.latency .* median .* fsyncs"},
			{"chronik/examples_local", "eventually '^host.latency .* syncs", "eventually '^host.latency .* fsyncs"},
			{"chronik/examples_nodes", "eventually 'give node 4 a vote", "eventually 'make node 4 a voter"},
			{"chronik/examples_nodes", "eventually 'take the vote of node 4", "eventually 'remove node 4 from the voters"},
			{"chronik/examples_nodes", "eventually 'take the vote of node 1", "eventually 'remove node 1 from the voters"},
			{"chronik/examples_nodes", "eventually '^Node 4 has no vote", "eventually '^Node 4 is no longer a voter"},
			{"chronik/examples_nodes", "eventually '^Node 4 is not of the cluster", "eventually '^Node 4 is no longer in the cluster"},
			{"chronik/node", "stderr 'agree with --yes", "stderr 'confirm with --yes"},
			{"chronik/node", "eventually 'take the vote of node 3", "eventually 'remove node 3 from the voters"},
			{"chronik/node", "eventually '(?s)give node 5 a vote", "eventually '(?s)make node 5 a voter"},
		},
		"0.2": {
			// Corrected: the setting was refused, because there was no tiered storage.
			{"chronik-server/settings", "! exec chronik-server config describe remote.", "exec chronik-server config describe remote."},
			{"chronik-server/settings", "stderr 'tiered storage is not served", "stdout 'remote.storage.enable"},
			// A closed hole: the examples in the help opened ports without TLS to the network.
			{"chronik-server/help", "stdout 'chronik-server --advertised-addr broker.example", "stdout 'SSL://broker.example"},
			{"chronik-server/help", "stdout '--raft-addr 0.0.0.0:", "stdout '--raft-addr localhost:"},
		},
	}
}

// differencesOf07 is the part of scriptDifferences for release 0.7.
func differencesOf07() []difference {
	return []difference{
		// Closed holes: an unknown authorizer, ACLs that nothing enforces and a login without a protocol were accepted.
		{"chronik-server/serve", "exec fake-server --config server.properties",
			"exec fake-server -o authorizer.class.name=" + harness.StandardAuthorizer + " --config server.properties"},
		{"chronik/examples_mirror_unfence", "chronik mirror create old ", "chronik mirror create old --no-acls "},
		{"chronik/examples_mirror_unfence", "chronik mirror create slow ", "chronik mirror create slow --no-acls "},
		{"chronik/profile", "pinned chronik profile alter login --unset security.protocol",
			"pinned chronik profile alter login --set security.protocol=PLAINTEXT"},
		// Corrected: a subject was weakened without a question, and a pattern was not quoted for the shell.
		{"chronik/apply_refused", "chronik apply none.yaml", "chronik apply none.yaml --yes"},
		{"chronik/examples_mirror", `stdout '^Options +--topics orders\.\* `, `stdout '^Options +--topics .orders\.\*. `},
	}
}

// rewrite applies the differences to the text of a script.
func rewrite(script, text string, differences []difference) string {
	lines := slices.Collect(strings.Lines(text))
	for _, d := range differences {
		for i, line := range slices.Backward(lines) {
			if d.script == script && strings.HasPrefix(line, d.was) {
				lines[i] = d.apply(line)
				break
			}
		}
	}
	return strings.Join(lines, "")
}

// apply returns the changed line together with a check that the old one fails. So a difference that is no longer one fails the script.
func (d difference) apply(line string) string {
	changed := d.now + strings.TrimPrefix(line, d.was)
	if strings.HasPrefix(d.now, sometimes) {
		return changed
	}
	if awaited := regexp.MustCompile(`^(?:eventually|suggested) ('(?:[^']|'')*'|\S+)`).FindStringSubmatch(line); awaited != nil {
		return changed + "! stdout " + awaited[1] + "\n" // waiting for the old output would take until the timeout
	}
	if opposite, negated := strings.CutPrefix(line, "! "); negated {
		return opposite + changed
	}
	return "! " + strings.TrimPrefix(line, "pinned ") + changed
}
