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
	about   string // what it looks at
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
		{name: reachName, about: "Whether clients can reach each node", cluster: checkAddresses},
		{name: "probe.partitions", about: "How fast leaders answer", cluster: checkProbes},
		{name: nodesName, about: "Nodes that are down", cluster: checkNodes},
		{name: votersName, about: "The metadata quorum and its voters", cluster: checkVoters},
		{name: leadersName, about: "Partitions without a leader", cluster: checkLeaders},
		{name: replicationName, about: "Replicas that are out of sync", cluster: checkReplication},
		{name: "cluster.racks", about: "What the loss of a rack would do", cluster: checkRacks},
		{name: storageName, about: "Damaged replicas and disks that hang", cluster: checkStorage},
		{name: "cluster.elections", about: "Frequent elections and dropouts", cluster: checkElections},
		{name: "cluster.version", about: "The nodes' releases", cluster: checkVersion},
		{name: certificatesName, about: "Certificates that expire", cluster: checkCertificates},
		{name: "cluster.clients", about: "Clients that are too old", cluster: checkClients},
		{name: TransactionsName, about: "Transactions that hang", cluster: checkTransactions},
		{name: GroupsName, about: "Groups that are stuck, too slow, or miss records", cluster: checkGroups},
		{name: storeName, about: "The object store, if there is one", cluster: checkStore},
		{name: restoreName, about: "Restore points, if there is an object store", cluster: checkRestore},
		{name: MirrorsName, about: "Mirrors that lag or have halted", cluster: checkMirrors},
		{name: SchemasName, about: "The schema registry's limits", cluster: checkSchemas},
		{name: "settings.acls", about: "ACLs that can never match", cluster: checkACLs},
		{name: "settings.topics", about: "Risky settings of topics", cluster: checkTopicSettings},
		{name: "settings.policies", about: "Topics that violate a policy", cluster: checkPolicies},
		{name: "settings.nodes", about: "Risky settings of nodes", cluster: checkNodeSettings},
		{name: "settings.differences", about: "Settings that differ between nodes", cluster: checkDifferences},
		{name: "host.fsync", about: "Whether an fsync is durable", machine: checkFsync, seen: seenFileSystems},
		{name: "host.latency", about: "How long an fsync takes", machine: checkLatency, seen: seenLatency},
		{name: WritesName, about: "Whether disks keep up with the writes", cluster: checkWrites, seen: seenJournals},
		{name: spaceName, about: "Free disk space", machine: checkSpace, seen: seenSpace},
		{name: "host.files", about: "The limit of open files", machine: checkFiles, seen: seenFiles},
		{name: "host.memory", about: "Memory in use", machine: checkMemory, seen: seenMemory},
		{name: "host.clock", about: "Clocks that differ", cluster: checkClocks},
	}
}

// About says in plain words what the named check looks at.
func About(name string) string {
	for _, c := range checks() {
		if c.name == name {
			return c.about
		}
	}
	return ""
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
	if f.Err != nil && !Skips(skip, reachName) {
		r.linkToUnreached()
	}
	return r.concluded()
}

// linkToUnreached makes the findings of all other checks effects of the one that the cluster was not reached.
func (r *Report) linkToUnreached() {
	for _, c := range r.Checks {
		for i := range c.Findings {
			if c.Name == reachName {
				c.Findings[i].Effects = []string{"no other check could run"}
			} else {
				c.Findings[i].CausedBy = reachName
			}
		}
	}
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
			Needs: f.Needs, cause: f.cause,
		})
	}
	same := &(*all)[i]
	same.Nodes, same.Commands = union(same.Nodes, nodes), union(same.Commands, f.Commands)
}

// unchecked adds a finding that a fact is missing.
func (all *findings) unchecked(what, remedy string, nodes ...int32) {
	all.add(Finding{Status: Unchecked, What: what, Meaning: "This could not be checked.", Remedy: remedy}, nodes...)
}

// The rights that most checks need.
const (
	describeCluster = "DESCRIBE on the cluster"
	clusterConfigs  = "DESCRIBE_CONFIGS on the cluster"
	describeTopics  = "DESCRIBE on all topics"
	topicConfigs    = "DESCRIBE_CONFIGS on all topics"
)

// withheld returns the finding that a fact is missing because the user lacks rights.
func withheld(what string, needs ...string) Finding {
	return Finding{
		Status: Unchecked, What: what, Meaning: "This could not be checked.", Remedy: "The user needs " + strings.Join(needs, ", and ") + ".",
		Needs: needs,
	}
}

// failed adds a finding that a request for a fact has failed. needs is the right that the request takes.
func (all *findings) failed(what string, err error, needs string, nodes ...int32) {
	f := withheld(what+": "+err.Error(), needs)
	if !survey.Denied(err) {
		f.Needs = nil
	}
	all.add(f, nodes...)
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

// limited reports whether the node has said that the user lacks DESCRIBE on the cluster.
func (n *Node) limited() bool { return n.Report != nil && n.Report.Limited }

// reached reports whether the node itself answered at its advertised address.
func (n *Node) reached() bool { return !n.down() && n.Err == nil && n.WrongNode == "" }

// eachHost calls look for each node whose host page was read, and reports the others as unchecked.
func eachHost(f *Facts, out *findings, look func(*Node, *findings)) {
	for i := range f.Nodes {
		n := &f.Nodes[i]
		switch left := errors.Is(n.HostErr, ErrHostWithheld); {
		case left && (n.limited() || survey.Denied(n.SettingsErr)):
			out.add(withheld(n.HostErr.Error(), describeCluster, clusterConfigs), n.ID)
		case left:
			out.unread(n, n.HostErr.Error(), "Run chronik doctor, which reads "+host.Path+".")
		case survey.Denied(n.HostErr): // the admin listener's address is a setting
			out.failed(host.Path+" was not read", n.HostErr, clusterConfigs, n.ID)
		case n.HostErr != nil:
			out.unread(n, host.Path+" was not read: "+n.HostErr.Error(),
				"Make the admin listener reachable, or leave these checks out with --skip.")
		default:
			var found findings
			look(n, &found)
			for _, finding := range found {
				out.add(finding, n.ID)
			}
		}
	}
}

// withSettings returns the nodes whose settings were read, and reports the others as unchecked.
func withSettings(f *Facts, out *findings) []Node {
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(n Node) bool {
		if n.SettingsErr != nil && n.reached() {
			out.failed("settings were not read", n.SettingsErr, clusterConfigs, n.ID)
		} else if n.SettingsErr != nil {
			out.unreached(&n)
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
		out.add(withheld("ACLs may hide topics from this user", describeTopics))
	}
}

// unreadTopics is unseenTopics, and also reports the topics whose settings could not be read.
func unreadTopics(f *Facts, out *findings) {
	unseenTopics(f, out)
	var names []string
	var reason error
	for _, t := range f.Topics {
		if t.SettingsErr != nil {
			names = append(names, t.Name)
			if reason == nil || survey.Denied(reason) { // a denial must not hide a failure
				reason = t.SettingsErr
			}
		}
	}
	if reason != nil {
		out.failed("settings of "+survey.Named("topic", names)+" were not read", reason, topicConfigs)
	}
}
