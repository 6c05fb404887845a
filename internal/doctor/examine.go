package doctor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/doctor/host"
)

// check looks at the cluster or at one machine. The latter kind also runs without a cluster.
type check struct {
	name    string // area.topic
	cluster func(*Facts, *findings)
	machine func(*host.Page, *findings)
	seen    func([]*host.Page) string
}

const reachName = "probe.address"

func checks() []check {
	return []check{
		{name: reachName, cluster: checkAddresses},
		{name: "probe.partitions", cluster: checkProbes},
		{name: "cluster.nodes", cluster: checkNodes},
		{name: "cluster.voters", cluster: checkVoters},
		{name: "cluster.leaders", cluster: checkLeaders},
		{name: "cluster.replication", cluster: checkReplication},
		{name: "cluster.elections", cluster: checkElections},
		{name: "cluster.version", cluster: checkVersion},
		{name: "cluster.certificates", cluster: checkCertificates},
		{name: "cluster.clients", cluster: checkClients},
		{name: "settings.topics", cluster: checkTopicSettings},
		{name: "settings.nodes", cluster: checkNodeSettings},
		{name: "settings.differences", cluster: checkDifferences},
		{name: "host.fsync", machine: checkHonesty, seen: seenFileSystems},
		{name: "host.latency", machine: checkLatency, seen: seenLatency},
		{name: "host.space", machine: checkSpace, seen: seenSpace},
		{name: "host.files", machine: checkFiles, seen: seenFiles},
		{name: "host.memory", machine: checkMemory, seen: seenMemory},
		{name: "host.clock", cluster: checkClocks},
	}
}

func (c *check) area() string {
	area, _, _ := strings.Cut(c.name, ".")
	return area
}

// Names lists the checks and their areas, which is all that can be skipped.
func Names() []string {
	var names []string
	for _, c := range checks() {
		names = append(names, c.area(), c.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Examine judges a cluster.
func Examine(f *Facts, skip []string) Report {
	var pages []*host.Page
	for _, n := range f.Nodes {
		if n.HostErr == nil {
			pages = append(pages, &n.Host)
		}
	}
	return report(checks(), skip, pages, func(c check, out *findings) {
		switch {
		case f.Err != nil && c.name != reachName:
			out.unchecked("the cluster was not reached", "See "+reachName+".")
		case c.machine != nil:
			eachHost(f, out, func(n *Node, out *findings) { c.machine(&n.Host, out) })
		default:
			c.cluster(f, out)
		}
	})
}

// ExamineMachine judges a machine on which no node runs yet.
func ExamineMachine(p *host.Page, skip []string) Report {
	local := slices.DeleteFunc(checks(), func(c check) bool { return c.machine == nil })
	return report(local, skip, []*host.Page{p}, func(c check, out *findings) { c.machine(p, out) })
}

func report(all []check, skip []string, pages []*host.Page, look func(check, *findings)) Report {
	var r Report
	for _, c := range all {
		status, seen, found := Skipped, "", findings{}
		if !slices.Contains(skip, c.name) && !slices.Contains(skip, c.area()) {
			look(c, &found)
			if c.seen != nil {
				seen = c.seen(pages)
			}
			slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(b.Status, a.Status) })
			if status = OK; len(found) > 0 {
				status = found[0].Status
			}
		}
		r.Status, r.Checks = max(r.Status, status), append(r.Checks, Result{Name: c.name, Status: status, Seen: seen, Findings: found})
	}
	return r
}

// findings are those of one check.
type findings []Finding

// add makes one finding of the same on several nodes.
func (all *findings) add(f Finding, nodes ...int32) {
	i := slices.IndexFunc(*all, func(e Finding) bool { return e.What == f.What })
	if i < 0 {
		i = len(*all)
		*all = append(*all, Finding{Status: f.Status, Nodes: []int32{}, What: f.What, Meaning: f.Meaning, Remedy: f.Remedy, Commands: []string{}})
	}
	same := &(*all)[i]
	same.Nodes, same.Commands = union(same.Nodes, nodes), union(same.Commands, f.Commands)
}

func (all *findings) unchecked(what, remedy string, nodes ...int32) {
	all.add(Finding{Status: Unchecked, What: what, Meaning: "Nothing is known of this, good or bad.", Remedy: remedy}, nodes...)
}

// unread says that something of a node is missing. If the whole node is, other checks say why.
func (all *findings) unread(n *Node, what, remedy string) {
	if !n.reached() {
		all.unreached(n)
		return
	}
	all.unchecked(what, remedy, n.ID)
}

func (all *findings) unreached(n *Node) {
	all.unchecked("not reached", "See cluster.nodes and "+reachName+".", n.ID)
}

func union[T comparable](to, more []T) []T {
	for _, v := range more {
		if !slices.Contains(to, v) {
			to = append(to, v)
		}
	}
	return to
}

func (n *Node) reached() bool { return !n.Down && n.ReachErr == nil && n.Stranger == "" }

// eachHost looks at the nodes whose page was read, and says of the others that it was not.
func eachHost(f *Facts, out *findings, look func(*Node, *findings)) {
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if n.HostErr != nil {
			out.unread(n, host.Path+" was not read: "+n.HostErr.Error(),
				"Bring the page into reach, or leave these checks out with --skip.")
			continue
		}
		var found findings
		look(n, &found)
		for _, finding := range found {
			out.add(finding, n.ID)
		}
	}
}

// withSettings returns the nodes whose settings were read, and says of the others that they were not.
func withSettings(f *Facts, out *findings) []Node {
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(n Node) bool {
		if n.SettingsErr != nil {
			out.unread(&n, "settings were not read: "+n.SettingsErr.Error(), "The user needs DESCRIBE_CONFIGS on the cluster.")
		}
		return n.SettingsErr != nil
	})
}

// unseenTopics says that there may be more topics than the facts have.
func unseenTopics(f *Facts, out *findings) {
	if f.Restricted {
		out.unchecked("ACLs may hide topics from this user", "The user needs DESCRIBE on all topics.")
	}
}

// unreadTopics says which topics' settings are missing.
func unreadTopics(f *Facts, out *findings) {
	unseenTopics(f, out)
	var names []string
	var first error
	for _, t := range f.Topics {
		if t.SettingsErr != nil {
			names, first = append(names, t.Name), cmp.Or(first, t.SettingsErr)
		}
	}
	if first != nil {
		out.unchecked("settings of "+some("topic", names)+" were not read: "+first.Error(), "The user needs DESCRIBE_CONFIGS on all topics.")
	}
}
