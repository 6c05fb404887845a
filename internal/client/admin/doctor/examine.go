package doctor

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/host"
)

// check is one named check. It sets either cluster or machine; a machine check also runs without a cluster (--dir).
// seen, if set, returns the measurement that is shown next to the status.
type check struct {
	name    string // area.topic
	cluster func(*Facts, *findings)
	machine func(*host.Page, *findings)
	seen    func([]*host.Page) string
}

const (
	reachName        = "probe.address"
	votersName       = "cluster.voters"
	nodesName        = "cluster.nodes"
	leadersName      = "cluster.leaders"
	replicationName  = "cluster.replication"
	storageName      = "cluster.storage"
	certificatesName = "cluster.certificates"
	restoreName      = "cluster.restore"
	spaceName        = "host.space"
)

func checks() []check {
	return []check{
		{name: reachName, cluster: checkAddresses},
		{name: "probe.partitions", cluster: checkProbes},
		{name: nodesName, cluster: checkNodes},
		{name: votersName, cluster: checkVoters},
		{name: leadersName, cluster: checkLeaders},
		{name: replicationName, cluster: checkReplication},
		{name: "cluster.racks", cluster: checkRacks},
		{name: storageName, cluster: checkStorage},
		{name: "cluster.elections", cluster: checkElections},
		{name: "cluster.version", cluster: checkVersion},
		{name: certificatesName, cluster: checkCertificates},
		{name: "cluster.clients", cluster: checkClients},
		{name: TransactionsName, cluster: checkTransactions},
		{name: GroupsName, cluster: checkGroups},
		{name: storeName, cluster: checkStore},
		{name: restoreName, cluster: checkRestore},
		{name: MirrorsName, cluster: checkMirrors},
		{name: SchemasName, cluster: checkSchemas},
		{name: "settings.acls", cluster: checkACLs},
		{name: "settings.topics", cluster: checkTopicSettings},
		{name: "settings.policies", cluster: checkPolicies},
		{name: "settings.nodes", cluster: checkNodeSettings},
		{name: "settings.differences", cluster: checkDifferences},
		{name: "host.fsync", machine: checkFsync, seen: seenFileSystems},
		{name: "host.latency", machine: checkLatency, seen: seenLatency},
		{name: WritesName, cluster: checkWrites, seen: seenJournals},
		{name: spaceName, machine: checkSpace, seen: seenSpace},
		{name: "host.files", machine: checkFiles, seen: seenFiles},
		{name: "host.memory", machine: checkMemory, seen: seenMemory},
		{name: "host.clock", cluster: checkClocks},
	}
}

func areaOf(name string) string {
	area, _, _ := strings.Cut(name, ".")
	return area
}

// Skips reports whether the values of --skip leave out the named check.
func Skips(skip []string, name string) bool {
	return slices.Contains(skip, name) || slices.Contains(skip, areaOf(name))
}

// Names returns the names of all checks and their areas: the valid values of --skip.
func Names() []string {
	var names []string
	for _, c := range checks() {
		names = append(names, areaOf(c.name), c.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Examine runs all checks on a cluster.
func Examine(f *Facts, skip []string) Report {
	var pages []*host.Page
	for _, n := range f.Nodes {
		if n.HostErr == nil {
			pages = append(pages, &n.Host)
		}
	}
	if f.Err == nil {
		f.verdict = health.Examine(f.State)
	}
	r := report(checks(), skip, pages, health.StarterOf(f.State), func(c check, out *findings) {
		out.addShared(f, c.name)
		switch {
		case f.Err != nil && c.name != reachName:
			out.unchecked("the cluster was not reached", "See "+reachName+".")
		case c.machine != nil:
			eachHost(f, out, func(n *Node, out *findings) { c.machine(&n.Host, out) })
		default:
			c.cluster(f, out)
		}
		out.adviseTiering(f)
		out.withholdCommands(f)
	})
	r.linkCauses(f)
	return r.concluded()
}

// ExamineMachine runs the host checks on a machine on which no node runs yet.
func ExamineMachine(p *host.Page, skip []string) Report {
	local := slices.DeleteFunc(checks(), func(c check) bool { return c.machine == nil })
	return report(local, skip, []*host.Page{p}, "", func(c check, out *findings) { c.machine(p, out) }).concluded()
}

// report calls look for each check that is not skipped, and collects the results.
func report(all []check, skip []string, pages []*host.Page, by nodeinfo.Starter, look func(check, *findings)) *Report {
	r := new(Report)
	if by == "" && len(pages) > 0 && !slices.ContainsFunc(pages, func(p *host.Page) bool { return !p.InImage }) {
		by = nodeinfo.ByContainer
	}
	for _, c := range all {
		status, seen, found := Skipped, "", findings{}
		if !Skips(skip, c.name) {
			look(c, &found)
			for i := range found {
				found[i].Remedy, found[i].Commands = health.Fit(by, found[i].Remedy, found[i].Commands)
			}
			if c.seen != nil {
				seen = c.seen(pages)
			}
			slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(b.Status, a.Status) })
			status = OK
			if len(found) > 0 {
				status = found[0].Status
			}
		}
		r.Status, r.Checks = max(r.Status, status), append(r.Checks, Result{Name: c.name, Status: status, Seen: seen, Findings: found})
	}
	return r
}

// concluded returns the report with FixFirst.
func (r *Report) concluded() Report {
	if all := r.Ordered(); r.Status >= Warning {
		r.FixFirst = all[0].Headline()
	}
	return *r
}

// findings collects the findings of one check.
type findings []Finding

// add adds a finding about some nodes. Findings with the same text are merged into one.
func (all *findings) add(f Finding, nodes ...int32) {
	i := slices.IndexFunc(*all, func(e Finding) bool { return e.What == f.What && e.cause == f.cause })
	if i < 0 {
		i = len(*all)
		*all = append(*all, Finding{
			Status: f.Status, Nodes: []int32{}, What: f.What, Meaning: f.Meaning, Remedy: f.Remedy, Commands: []string{}, IfGone: f.IfGone,
			cause: f.cause,
		})
	}
	same := &(*all)[i]
	same.Nodes, same.Commands = union(same.Nodes, nodes), union(same.Commands, f.Commands)
}

// unchecked adds a finding that a fact is missing.
func (all *findings) unchecked(what, remedy string, nodes ...int32) {
	all.add(Finding{Status: Unchecked, What: what, Meaning: "This could not be checked.", Remedy: remedy}, nodes...)
}

// unread reports that a fact about a node is missing. If the node is unreachable, it refers to the checks that say why.
func (all *findings) unread(n *Node, what, remedy string) {
	if !n.reached() {
		all.unreached(n)
		return
	}
	all.unchecked(what, remedy, n.ID)
}

func (all *findings) unreached(n *Node) {
	all.unchecked("not reached", "See "+nodesName+" and "+reachName+".", n.ID)
}

func union[T comparable](to, more []T) []T {
	for _, v := range more {
		if !slices.Contains(to, v) {
			to = append(to, v)
		}
	}
	return to
}

// down reports whether the node is fenced, so that the metadata does not offer it to clients.
func (n *Node) down() bool { return n.State == survey.Down }

// reached reports whether the node itself answered at its advertised address.
func (n *Node) reached() bool { return !n.down() && n.Err == nil && n.WrongNode == "" }

// eachHost calls look for each node whose host page was read, and reports the others as unchecked.
func eachHost(f *Facts, out *findings, look func(*Node, *findings)) {
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if errors.Is(n.HostErr, ErrHostWithheld) {
			out.unread(n, n.HostErr.Error(), "The user needs DESCRIBE and DESCRIBE_CONFIGS on the cluster. Releases before 0.6 do not report it.")
			continue
		}
		if n.HostErr != nil {
			out.unread(n, host.Path+" was not read: "+n.HostErr.Error(),
				"Make the admin listener reachable, or leave these checks out with --skip.")
			continue
		}
		var found findings
		look(n, &found)
		for _, finding := range found {
			out.add(finding, n.ID)
		}
	}
}

// withSettings returns the nodes whose settings were read, and reports the others as unchecked.
func withSettings(f *Facts, out *findings) []Node {
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(n Node) bool {
		if n.SettingsErr != nil {
			out.unread(&n, "settings were not read: "+n.SettingsErr.Error(), "The user needs DESCRIBE_CONFIGS on the cluster.")
		}
		return n.SettingsErr != nil
	})
}

func (all *findings) withoutQuorum() { all.unchecked("there is no quorum", "See "+votersName+".") }

// unseenTopics reports the check as unchecked if the topics are not known, or ACLs may hide some.
func unseenTopics(f *Facts, out *findings) {
	if f.Lost != nil {
		out.withoutQuorum()
	} else if f.Restricted {
		out.unchecked("ACLs may hide topics from this user", "The user needs DESCRIBE on all topics.")
	}
}

// unreadTopics is unseenTopics, and also reports the topics whose settings could not be read.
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
		out.unchecked("settings of "+some("topic", names)+" were not read: "+first.Error(),
			"The user needs DESCRIBE_CONFIGS on all topics.")
	}
}
