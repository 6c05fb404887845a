package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/settings"
)

const (
	minInsyncName = "min.insync.replicas"
	uncleanName   = "unclean.leader.election.enable"
)

// TopicSettings returns the names of the topic settings that the checks need.
func TopicSettings() []string {
	return append(tieringSettings(), minInsyncName, uncleanName, "flush.ms", "flush.messages",
		settings.PreferredLeaderRacks, "key.schema.validation", "value.schema.validation")
}

func checkTopicSettings(f *Facts, out *findings) {
	unreadTopics(f, out)
	checkLocalRetention(f, out)
	checkLeaderRacks(f, out)
	chronik := f.isChronik()
	for _, risk := range []struct {
		what, meaning, remedy, command string
		is                             func(*Topic, survey.Partition) bool
	}{
		{
			uncleanName + " is on", "A replica that lacks acknowledged records may be elected, and they are lost then.",
			"Turn it off, unless availability matters more than durability.",
			"chronik topic alter %s -c unclean.leader.election.enable=false",
			func(t *Topic, p survey.Partition) bool {
				return len(p.Replicas) > 1 && strings.EqualFold(t.Settings[uncleanName], "true")
			},
		},
		{
			minInsyncName + " is 1", "A leader that is alone acknowledges acks=all, and those records are lost with its disk.",
			"Require two in-sync replicas.", "chronik topic alter %s -c min.insync.replicas=2",
			func(t *Topic, p survey.Partition) bool { return len(p.Replicas) > 2 && t.minInsync(p) == 1 },
		},
		{
			minInsyncName + " equals the replication factor", "Each restart of a node stops producers with acks=all.",
			"Allow one replica to be down.", "chronik topic alter %s -c min.insync.replicas=2",
			func(t *Topic, p survey.Partition) bool {
				return len(p.Replicas) > 2 && t.minInsync(p) == len(p.Replicas)
			},
		},
		{
			"there are two replicas, and both must be in sync,", "Each restart of a node stops producers with acks=all.",
			"Use three replicas, on three nodes.", "chronik cluster balance --topics %s --replication-factor 3",
			func(t *Topic, p survey.Partition) bool { return len(p.Replicas) == 2 && t.minInsync(p) == 2 },
		},
		{
			// Only in chronik: in Kafka these settings add fsyncs.
			"flush.ms or flush.messages delays the fsync", "Records are acknowledged before fsync. A power failure can lose them.",
			"Set both to the values that fsync at once. Unlike --unset, that also overrides a default of the cluster.",
			"chronik topic alter %s -c flush.ms=0 -c flush.messages=1",
			func(t *Topic, p survey.Partition) bool {
				return chronik && p.Name.Partition == 0 && settings.Layers{Topic: t.Settings}.FlushRelaxed(false)
			},
		},
	} {
		if _, topics := partitionsWhere(f, risk.is); len(topics) > 0 {
			out.add(Finding{
				Status: Warning, What: risk.what + " for " + survey.Named("topic", topics), Meaning: risk.meaning, Remedy: risk.remedy,
				Commands: survey.Commands(risk.command, topics),
			})
		}
	}
}

func checkNodeSettings(f *Facts, out *findings) {
	for _, n := range withSettings(f, out) {
		checkRackNetworks(f, &n, out)
		for _, risk := range []struct {
			name, risky, safe, meaning string
			applies                    bool
		}{
			{uncleanName, "true", "false", "Topics may elect a replica that lacks acknowledged records.", len(f.Nodes) > 1},
			{"default.replication.factor", "1", "3", "New topics get one replica, which is lost with its disk.", len(f.Nodes) > 2},
			{"offsets.topic.replication.factor", "1", "3", "Consumer group offsets get one replica, which is lost with its disk.",
				len(f.Nodes) > 2},
			{"transaction.state.log.replication.factor", "1", "3", "The transaction state gets one replica, which is lost with its disk.",
				len(f.Nodes) > 2},
			{"log.cleaner.enable", "false", "true", "Without compaction, compacted topics grow forever, including __consumer_offsets.",
				true},
			{"log.dir.reserve.bytes", "0", "-1", "Producers can fill the disk so far that nothing can be deleted.", true},
			{"allow.everyone.if.no.acl.found", "true", "false", "Everybody may use any resource that has no ACL.",
				n.Settings["authorizer.class.name"] != ""},
		} {
			if risk.applies && strings.EqualFold(n.Settings[risk.name], risk.risky) {
				out.add(settingTo(risk.name, risk.safe,
					Finding{Status: Warning, What: risk.name + " is " + risk.risky, Meaning: risk.meaning}), n.ID)
			}
		}
	}
	eachHost(f, out, func(n *Node, out *findings) {
		for _, problem := range n.Host.Unapplied {
			out.add(Finding{
				Status: Warning, What: "dynamic settings are not applied to the " + problem,
				Meaning:  "The node keeps the previous ones. After a restart, those are the ones of its configuration.",
				Remedy:   "Correct the cause, which the node notices within ten seconds, or set or unset the settings.",
				Commands: run("chronik cluster config list"),
			})
		}
		for _, warning := range n.Host.Warnings {
			out.add(Finding{
				Status: Warning, What: warning, Meaning: "The node has warned of this when it started.",
				Remedy: "Change the settings that it names, and restart it.", Commands: run("systemctl restart chronik"),
			})
		}
	})
}

// settingTo adds to f the fix that sets a broker setting: at run time if possible, or else by a restart.
func settingTo(name, value string, f Finding) Finding {
	f.Remedy, f.Commands = "Restart each with this setting, as a flag or in its file.", run("chronik-server -o %s", name+"="+value)
	if settings.IsPerBroker(name) {
		f.Remedy = "Set it on each node. A value that was set at run time overrides the node's file, also after a restart."
		f.Commands = run("chronik cluster config set --node ID %s", name+"="+value)
	} else if d, ok := settings.LookupBroker(name); ok && d.Update == settings.ClusterWide {
		f.Remedy = "Set it for the cluster. A value that was set for one node at run time has to be unset too."
		f.Commands = run("chronik cluster config set %s", name+"="+value)
	}
	return f
}

// mustAgree returns the settings that should be equal on all nodes, because clients would otherwise see different
// behaviour from node to node. Addresses, paths and memory limits may differ.
func mustAgree() []string {
	names := []string{
		"allow.everyone.if.no.acl.found", "authorizer.class.name", "log.cleaner.enable",
		"replica.lag.time.max.ms", "sasl.enabled.mechanisms", "socket.request.max.bytes",
		"schema.subject.rights", "ssl.client.auth", "ssl.principal.mapping.rules", "super.users",
		"sasl.oauthbearer.groups.claim.delimiter", "sasl.oauthbearer.groups.claim.name",
	}
	for _, d := range settings.Topic() {
		names = append(names, d.Fallbacks...)
	}
	for _, d := range settings.Broker() {
		if settings.OwnerOf(d.Name) == settings.OwnedByCluster {
			names = append(names, d.Name)
		}
		switch family, _, _ := strings.Cut(d.Name, "."); family {
		case "auto", "delete", "group", "offsets", "share", "transaction", "transactional":
			names = append(names, d.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkDifferences reports settings of mustAgree that differ between nodes.
func checkDifferences(f *Facts, out *findings) {
	nodes := withSettings(f, out)
	for _, name := range mustAgree() {
		var values, told []string
		holders := make(map[string][]int32)
		for _, n := range nodes {
			if value, ok := n.Settings[name]; ok { // Kafka, or the previous release, may not know it
				values, holders[value] = union(values, []string{value}), append(holders[value], n.ID)
			}
		}
		if len(values) < 2 {
			continue
		}
		slices.SortStableFunc(values, func(a, b string) int { return len(holders[b]) - len(holders[a]) })
		for _, value := range values {
			told = append(told, fmt.Sprintf("%q on %s", value, survey.Named("node", holders[value])))
		}
		// Suggest no value: the majority may be wrong, and a shorter retention deletes records.
		out.add(settingTo(name, "VALUE", Finding{
			Status: Warning, What: name + " is " + strings.Join(told, "; "),
			Meaning: "What happens depends on the node that leads or is asked, and changes with each election.",
		}))
	}
}
