package doctor

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/host"
)

func healthy() *Facts {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	s := &survey.State{Leader: 1, Chronik: true, Partitions: []survey.Partition{
		{Name: model.TopicPartition{Topic: "t"}, Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, MinISR: 2},
	}}
	for id := int32(1); id <= 3; id++ {
		s.Nodes = append(s.Nodes, survey.Node{
			ID: id, Address: fmt.Sprint("localhost:", id), State: survey.Up, Role: client.RoleVoter, Version: 31, VersionMax: 31,
			Report: &nodeinfo.Report{Node: id, Machine: &nodeinfo.Machine{Alarms: []nodeinfo.Alarm{}, StartedBy: nodeinfo.BySystemd}},
		})
	}
	f := FactsOf(s, now)
	f.Topics[0].Settings = Settings{minInsyncName: "2"}
	for i, n := range f.Nodes {
		id := n.ID
		f.Nodes[i] = Node{
			Node: n.Node, Asked: now, Answered: now,
			Settings: Settings{"balancer.check.interval.seconds": "300", "log.retention.ms": "", "node.id": fmt.Sprint(id)},
			Host: host.Page{
				Time: now, Version: "1", Syncs: host.Syncs{Count: 1000, Median: time.Millisecond}, Commits: &host.Commits{},
				Directories: []host.Directory{{Path: "/my data", FileSystem: "xfs", TotalBytes: 1000, FreeBytes: 150}},
				Files:       host.Files{Open: 10, OpenMax: 10_000, LogsMax: 9000},
				Memory:      host.Memory{LimitBytes: 1000, UsedBytes: 100, AvailableBytes: 1 << 30},
			},
		}
	}
	return f
}

// testFacts are the facts of a cluster, with shortcuts to its first node, host, directory, topic and partition.
type testFacts struct {
	*Facts
	n *Node
	h *host.Page
	d *host.Directory
	t *Topic
	p *survey.Partition
}

// expect returns a function that applies a change to a healthy cluster, and checks the status and text of the named check.
func expect(t *testing.T, name string) func(Status, string, func(testFacts)) {
	return func(status Status, text string, change func(testFacts)) {
		t.Helper()
		f := healthy()
		n := &f.Nodes[0]
		change(testFacts{f, n, &n.Host, &n.Host.Directories[0], &f.Topics[0], &f.Topics[0].Partitions[0]})
		f.AddReported()
		r := Examine(f, nil)
		c := r.Checks[slices.IndexFunc(r.Checks, func(c Result) bool { return c.Name == name })]
		if said := fmt.Sprint(c); c.Status != status || r.Status < status || !strings.Contains(said, text) || strings.Contains(said, "%!") {
			t.Errorf("want %s with %q, got %s", status, text, said)
		}
		for _, f := range c.Findings {
			commandless := name == "cluster.clients" || name == storageName || strings.Contains(f.What, "lost records") ||
				f.What == "has a full disk" || f.What == "does not answer"
			if f.Meaning == "" || f.Remedy == "" || len(f.Commands) == 0 && f.Status != Unchecked && !commandless {
				t.Errorf("%+v lacks a meaning, a fix or a command", f)
			}
		}
	}
}

func TestMissingFactsAreUnchecked(t *testing.T) {
	f := func(facts *Facts, skip string, code, ok int) {
		t.Helper()
		if r := Examine(facts, strings.Fields(skip)); r.Status.ExitCode() != code || r.Count(OK) != ok {
			t.Errorf("%d are ok: %v", r.Count(OK), r)
		}
	}
	facts, all := healthy(), len(checks())
	f(facts, "", 0, all)
	f(facts, "probe cluster settings host", 3, 0)
	f(&Facts{Err: errors.New("no"), State: new(survey.State)}, "", 2, 0)
	facts.Nodes[1].HostErr = errors.New("no")
	f(facts, "", 3, all-11)
	f(facts, "host cluster.elections cluster.certificates cluster.clients settings.nodes", 0, all-11)
	if r := ExamineMachine(&host.Page{Directories: []host.Directory{{}}}, nil); r.Count(Unchecked) != len(r.Checks) {
		t.Errorf("a host that reports nothing: %v", r)
	}
}

func TestEveryCheckSaysWhatItIsAbout(t *testing.T) {
	for _, c := range checks() {
		if About(c.name) == "" {
			t.Errorf("%s has no description", c.name)
		}
	}
}

func TestProbes(t *testing.T) {
	f := expect(t, "probe.address")
	f(Critical, "localhost:1 cannot be used", func(c testFacts) { c.n.Err = errors.New("no") })
	f(Warning, "[2 3] the advertised address is on loopback", func(c testFacts) { c.n.Address = "a.example:1" })
	f = expect(t, "probe.partitions")
	f(Critical, "a, b, c, d, e and 2 more", func(c testFacts) { c.n.Probe.Failed = strings.Split("abcdefg", "") })
	f(Critical, "no answer", func(c testFacts) { c.n.Probe.Err = errors.New("no") })
	f(Warning, "took 2s", func(c testFacts) { c.n.Probe.Took = 2 * time.Second })
	f(Unchecked, "ACLs", func(c testFacts) { c.Restricted = true })
}

func TestMembers(t *testing.T) {
	expect(t, nodesName)(Note, "cordoned", func(c testFacts) { c.n.Settings["cordoned.log.dirs"] = "*" })
	f := expect(t, "cluster.voters")
	f(Critical, "no leader", func(c testFacts) { c.Leader = -1 })
	f(Warning, "[2] a voter that the quorum's leader does not hear", func(c testFacts) { c.Nodes[1].Unheard = true })
	f(Warning, "add-controller 3", func(c testFacts) { c.Nodes[1].Role, c.Nodes[2].Role = "", "" })
	f(Warning, "a voter is missing", func(c testFacts) { c.Nodes[2].Role = "" })
	f(Note, "has 4 voters", layout("----", 4, 2, 1, 2, 3))
	f = expect(t, "cluster.elections")
	events := func(n int, at time.Time) []host.Event { return slices.Repeat([]host.Event{{Node: 3, Time: at}}, n) }
	f(Warning, "[3] dropped out 3 times", func(c testFacts) { c.h.Dropouts = events(3, c.Now) })
	f(Warning, "elected 6 times", func(c testFacts) { c.h.Controllers = events(6, c.Now) })
	f(OK, "", func(c testFacts) { c.h.Dropouts, c.Nodes[1].Host.Dropouts = events(2, c.Now), events(2, c.Now) })
	f(OK, "", func(c testFacts) {
		c.h.Dropouts, c.h.Controllers = events(9, c.Now.Add(-day)), events(9, c.Now.Add(-day))
	})
	f = expect(t, "cluster.version")
	f(Warning, "releases 2, 1", func(c testFacts) { c.h.Version = "2" })
	f(Warning, "others only 31", func(c testFacts) { c.n.VersionMax = 32 })
	f(Note, "metadata.version is 30, and all nodes support", func(c testFacts) { c.Nodes, c.n.Version = c.Nodes[:1], 30 })
}

func TestPartitions(t *testing.T) {
	f := expect(t, "cluster.leaders")
	f(Critical, "t-0", func(c testFacts) { c.p.Leader = -1 })
	f(Critical, "elect --unclean t:0", func(c testFacts) { c.p.Leader, c.p.ISR, c.p.Lost = -1, []int32{3}, []int32{1, 2} })
	f(Note, "1 of 1", func(c testFacts) { c.p.Leader = 2 })
	f(OK, "", func(c testFacts) { c.p.Leader, c.p.ISR = 2, c.p.ISR[1:] })
	f = expect(t, "cluster.replication")
	f(Critical, "fewer in-sync replicas", func(c testFacts) { c.p.ISR = c.p.ISR[:1] })
	f(Warning, "out of sync", func(c testFacts) { c.p.ISR = c.p.ISR[:2] })
	f(OK, "", func(c testFacts) { c.p.Replicas, c.p.ISR, c.p.Adding = []int32{1, 2}, []int32{1}, []int32{2} })
	f(Warning, "[3] may have lost records", func(c testFacts) { c.p.ISR, c.p.Lost = c.p.ISR[:2], []int32{3} })
	f(Critical, "fewer in-sync replicas", func(c testFacts) { c.p.ISR, c.p.Adding = []int32{1}, []int32{3} })
	f(Critical, "[3] stalled in partition t-0", func(c testFacts) {
		c.p.ISR, c.n.Report.Stalls = c.p.ISR[:2], []nodeinfo.Stall{{Topic: "t", Node: 3}}
	})
	f(Warning, "replication factor is 1", func(c testFacts) { c.p.ISR, c.p.Replicas = c.p.ISR[:1], c.p.ISR[:1] })
	f(Unchecked, "topic t", func(c testFacts) { c.t.SettingsErr = errors.New("no") })
}

func TestStorage(t *testing.T) {
	f := expect(t, storageName)
	f(Critical, "[1] has a damaged replica in partition t-0", func(c testFacts) {
		c.n.Report.Machine.Alarms = []nodeinfo.Alarm{{Kind: nodeinfo.DamagedReplica, Topic: "t", Reason: "Why.", Remedy: "How."}}
	})
	f(Unchecked, "DESCRIBE", func(c testFacts) { c.n.Report = &nodeinfo.Report{Limited: true} })
	expect(t, nodesName)(Warning, "[1] does not answer", func(c testFacts) { c.n.Report, c.n.State = nil, survey.Unreachable })
	expect(t, spaceName)(Critical, "has a full disk", func(c testFacts) {
		c.n.Report.Machine.Disks, c.n.HostErr = []nodeinfo.Disk{{Full: true}}, errors.New("no")
	})
}

func TestCertificatesAndClients(t *testing.T) {
	valid := func(from, to time.Duration) func(testFacts) {
		return func(c testFacts) {
			c.h.Certificates = []host.Certificate{{NotBefore: c.Now.Add(from), NotAfter: c.Now.Add(to)}}
		}
	}
	f := expect(t, "cluster.certificates")
	f(OK, "", valid(-700*day, 30*day))
	f(Warning, "expires at 2026-06-30", valid(-700*day, 29*day))
	f(Critical, "expires at", valid(-700*day, 6*day))
	f(Critical, "has expired", valid(-700*day, -day))
	f(Critical, "not valid before", valid(day, 700*day))
	f(OK, "", valid(-16*time.Hour, 8*time.Hour))
	f = expect(t, "cluster.clients")
	f(OK, "", func(c testFacts) { c.h.Unserved = []host.Unserved{{Time: c.Now.Add(-day)}} })
	f(Warning, `"shop" at 10.0.0.7 (Produce v2, lib 1.2)`, func(c testFacts) {
		c.h.Unserved = []host.Unserved{
			{API: "Produce", Version: 2, ClientID: "shop", Host: "10.0.0.7", Software: "lib 1.2", Advice: "upgrade", Time: c.Now},
		}
	})
	f(Note, "request Fetch v9,", func(c testFacts) { c.h.OldestVersions = map[string]int16{"Fetch": 9, "Produce": 7} })
}

func TestSettings(t *testing.T) {
	f := expect(t, "settings.topics")
	f(Warning, "enable=false", func(c testFacts) { c.t.Settings[uncleanName] = "true" })
	f(Warning, "is 1", func(c testFacts) { c.t.Settings[minInsyncName] = "1" })
	f(Warning, "equals the replication factor", func(c testFacts) { c.t.Settings[minInsyncName] = "4" })
	f(Warning, "two replicas", func(c testFacts) { c.p.Replicas = c.p.Replicas[:2] })
	f(Warning, "flush.ms=0", func(c testFacts) { c.t.Settings["flush.ms"] = "5" })
	f(Warning, "delays the fsync for topic", func(c testFacts) { c.t.Settings["flush.messages"] = "5" })
	f(OK, "", func(c testFacts) { c.t.Settings["flush.ms"], c.Nodes, c.n.Settings = "5", c.Nodes[:1], nil }) // Kafka
	f = expect(t, "settings.nodes")
	f(Warning, "-o default.replication.factor=3", func(c testFacts) { c.n.Settings["default.replication.factor"] = "1" })
	f(Warning, "config set unclean", func(c testFacts) { c.n.Settings[uncleanName] = "true" })
	f = expect(t, "settings.differences")
	f(Warning, `"" on nodes 2, 3; "5" on node 1`, func(c testFacts) { c.n.Settings["log.retention.ms"] = "5" })
	f(Warning, "config set --node ID ssl.client.auth=", func(c testFacts) {
		for i := range c.Nodes {
			c.Nodes[i].Settings["ssl.client.auth"] = "none"
		}
		c.n.Settings["ssl.client.auth"] = "required"
	})
	f(OK, "", func(c testFacts) { c.n.Settings["group.max.size"] = "5" }) // which the others do not know
}

func TestHosts(t *testing.T) {
	f := expect(t, "host.fsync")
	f(Critical, "memory", func(c testFacts) { c.d.FileSystem = "tmpfs" })
	f(Critical, "--target '/my data'", func(c testFacts) { c.d.NoFlush = "nobarrier" })
	f(Warning, "Another program", func(c testFacts) { c.d.FileSystem = "fuse.sshfs" })
	f(Warning, "too fast", func(c testFacts) { c.h.Syncs.Median = time.Microsecond })
	f(Unchecked, "zfs", func(c testFacts) { c.d.FileSystem = "zfs" })
	f = expect(t, "host.latency")
	f(Warning, "median 60ms", func(c testFacts) { c.h.Syncs.Median = 60 * time.Millisecond })
	f(Warning, "and p99 1s", func(c testFacts) { c.h.Syncs.P99 = time.Second })
	f(OK, "", func(c testFacts) { c.h.Syncs.P99, c.h.Syncs.Count = time.Second, 5 })
	f = expect(t, "host.space")
	f(Warning, "149 B", func(c testFacts) { c.d.FreeBytes = 149 })
	f(Critical, "49 B", func(c testFacts) { c.d.FreeBytes = 49 })
	f(Critical, "are refused:", func(c testFacts) { c.d.Full = true })
	f = expect(t, "host.files")
	f(Warning, "only 1024", func(c testFacts) { c.h.Files.OpenMax = 1024 })
	f(Warning, "8000 are", func(c testFacts) { c.h.Files.Open = 8000 })
	f(Warning, "max.replicas.per.user is 9000", func(c testFacts) { c.h.Files.Logs, c.h.Files.LogFilesMax = 9000, 4000 })
	f(OK, "", func(c testFacts) { c.h.Files.Logs, c.h.Files.LogFilesMax, c.h.Files.Reopened = 5000, 4000, 5000 })
	f(Warning, "with 5000 replicas", func(c testFacts) { c.h.Files.Logs, c.h.Files.LogFilesMax, c.h.Files.Reopened = 5000, 4000, 1e6 })
	f = expect(t, "host.memory")
	f(Critical, "950 B", func(c testFacts) { c.h.Memory.UsedBytes = 950 })
	f(Warning, "available", func(c testFacts) { c.h.Memory.AvailableBytes = 1 })
	f(Warning, "swapped", func(c testFacts) { c.h.Memory.SwappedBytes = 50 })
	f(Warning, "producers", func(c testFacts) { c.h.Memory.ProducerBytes, c.h.Memory.ProducerUserLimitBytes = 80, 100 })
	f = expect(t, "host.clock")
	f(Warning, "node 2 is 1m0s ahead of that of node 1", func(c testFacts) { c.h.Time = c.Now.Add(-time.Minute) })
	f(Unchecked, "too slow", func(c testFacts) { c.h.Time, c.n.Answered = c.Now.Add(time.Minute), c.Now.Add(time.Minute) })
	f(Note, "this machine", func(c testFacts) { c.h.Time, c.Nodes = c.Now.Add(time.Minute), c.Nodes[:1] })
}

func TestEffectsAreShownWithTheirCause(t *testing.T) {
	f := func(skip, want string, change func(*Facts)) {
		t.Helper()
		facts := healthy()
		facts.Partitions[0].ISR = []int32{1, 2}
		change(facts)
		r := Examine(facts, strings.Fields(skip))
		var got []string
		for _, e := range r.Ordered() {
			if e.Status >= Warning {
				got = append(got, fmt.Sprint(e.Status, " ", e.Checks[0], " ", len(e.Effects)))
			}
		}
		if text := strings.Join(got, ", "); text != want {
			t.Errorf("got %s, want %s", text, want)
		}
		if !slices.ContainsFunc(r.Checks, func(c Result) bool {
			return (c.Name == replicationName || c.Name == leadersName) && c.Status >= Warning
		}) {
			t.Errorf("the effects do not count for their checks: %v", r)
		}
	}
	dies := func(f *Facts) { f.Nodes[2].State, f.Nodes[2].Unheard = survey.Down, true }
	f("", "warning cluster.nodes 2", dies)
	f("", "critical cluster.nodes 2", func(f *Facts) { dies(f); f.Partitions[0].MinISR = 3 })
	f("cluster.nodes", "warning cluster.voters 0, warning cluster.replication 0", dies)
	fills := func(f *Facts) {
		f.Nodes[2].Host.Directories[0].Full, f.Nodes[2].Report.Machine.Disks = true, []nodeinfo.Disk{{Full: true}}
		f.Partitions[0].Stalled = []int32{3}
	}
	f("", "critical cluster.storage 1", func(f *Facts) {
		f.Nodes[0].Report.Machine.Alarms = []nodeinfo.Alarm{{Kind: nodeinfo.DamagedReplica, Topic: "t", Closed: true}}
		f.Nodes[0].Probe.Failed = []string{"t-0 (KAFKA_STORAGE_ERROR)"}
		f.AddReported()
	})
	f("", "critical host.space 2", fills)
	f("host", "critical cluster.replication 0, warning cluster.replication 0", fills)
}
