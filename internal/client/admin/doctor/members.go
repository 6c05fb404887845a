package doctor

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/host"
)

const (
	// recent is how long an event is reported, so that a cluster becomes healthy again after a fix.
	recent = time.Hour
	// dropoutsMany is more restarts than an upgrade and its rollback cause.
	dropoutsMany = 3
)

// checkNodes reports cordoned nodes.
func checkNodes(f *Facts, out *findings) {
	for _, n := range f.Nodes {
		if n.Settings[settings.CordonedLogDirs] == settings.AllLogDirs {
			out.add(Finding{
				Status: Note, What: "cordoned", Meaning: "It gets no new partitions, and a topic that needs it cannot be created.",
				Remedy: "End that when its maintenance is over.", Commands: run("chronik node uncordon %d", n.ID),
			}, n.ID)
		}
	}
}

// checkVoters reports a number of voters that is a risk, unless a fault of the quorum has been found.
func checkVoters(f *Facts, out *findings) {
	switch err := f.QuorumErr; {
	case f.QuorumLost():
	case survey.Denied(err):
		out.failed("the quorum was not described", err, describeCluster)
	case err != nil:
		out.unchecked("the quorum was not described: "+err.Error(), "A majority of the voters has to run.")
	case !slices.ContainsFunc(f.verdict.Findings, func(found health.Finding) bool { return found.Kind == health.VoterMissing }):
		checkVoterCount(f, out)
	}
}

// checkVoterCount reports fewer than three voters, or an even number.
func checkVoterCount(f *Facts, out *findings) {
	voters := len(f.IDs(survey.Node.Votes))
	finding := Finding{Remedy: "Use three or five voters.", Commands: run("chronik node join ID")}
	switch {
	case voters < 3 && len(f.Nodes) > 1:
		finding.Status, finding.What = Warning, fmt.Sprintf("the metadata quorum has too few voters (%d)", voters)
		finding.Meaning = "The loss of one voter stops all elections and changes."
	case voters%2 == 0:
		finding.Status, finding.What = Note, fmt.Sprintf("the metadata quorum has %d voters", voters)
		finding.Meaning = fmt.Sprintf("They tolerate no more failures than %d would.", voters-1)
	default:
		return
	}
	var others []int32
	for _, n := range f.Nodes {
		if !n.down() && !n.Votes() {
			others = append(others, n.ID)
		}
	}
	if wanted := max(3-voters, 1); len(others) >= wanted {
		finding.Commands = survey.Commands("chronik cluster quorum add-controller %d", others[:wanted])
	}
	out.add(finding)
}

// checkElections reports frequent fencing of nodes and frequent controller elections. It takes the highest count of any
// node, because a node knows only what has happened since its start.
func checkElections(f *Facts, out *findings) {
	controllers, dropouts := 0, make(map[int32]int)
	eachHost(f, out, func(n *Node, _ *findings) {
		old := func(e host.Event) bool { return n.Host.Time.Sub(e.Time) > recent }
		controllers = max(controllers, len(slices.DeleteFunc(slices.Clone(n.Host.Controllers), old)))
		seen := make(map[int32]int)
		for _, e := range n.Host.Dropouts {
			if !old(e) {
				seen[e.Node]++
				dropouts[e.Node] = max(dropouts[e.Node], seen[e.Node])
			}
		}
	})
	often := func(what, meaning string, nodes ...int32) {
		out.add(Finding{
			Status: Warning, What: what, Meaning: meaning,
			Remedy:   "Look for crashes in the log. If machines or the network only pause, start all nodes with a longer session timeout.",
			Commands: run("chronik-server -o broker.session.timeout.ms=9000"),
		}, nodes...)
	}
	for _, n := range f.Nodes {
		if dropouts[n.ID] >= dropoutsMany {
			often(fmt.Sprintf("dropped out %d times in the last hour", dropouts[n.ID]),
				"Each time its partitions elect other leaders, and their clients wait.", n.ID)
		}
	}
	// A rolling restart may hit the controller once for each voter.
	if controllers >= len(f.IDs(survey.Node.Votes))+dropoutsMany {
		often(fmt.Sprintf("a controller was elected %d times in the last hour", controllers),
			"No leader is replaced while there is no controller.")
	}
}

// checkVersion reports a half-finished upgrade, or a metadata.version that can be raised.
func checkVersion(f *Facts, out *findings) {
	var inForce, highest int16
	lowest, all := int16(math.MaxInt16), true
	var releases []string
	for _, n := range f.Nodes {
		if n.Version == 0 || !n.reached() {
			out.unread(&n, "it reports no metadata.version", "A Kafka with ZooKeeper has none: skip this check.")
			all = false
			continue
		}
		inForce, lowest, highest = max(inForce, n.Version), min(lowest, n.VersionMax), max(highest, n.VersionMax)
		if n.HostErr == nil {
			releases = union(releases, []string{n.Host.Version})
		}
	}
	mixed := Finding{
		Status: Warning, Meaning: "An upgrade is under way, or was left half done.",
		Remedy: "Upgrade the other nodes one by one, each when the cluster is healthy.", Commands: run("chronik cluster health"),
	}
	switch {
	case len(releases) > 1:
		mixed.What = "the nodes run " + survey.Named("release", releases)
		out.add(mixed)
	case lowest < highest:
		mixed.What = fmt.Sprintf("some nodes support metadata.version %d, others only %d", highest, lowest)
		out.add(mixed)
	case all && inForce < highest:
		out.add(Finding{
			Status: Note, What: fmt.Sprintf("metadata.version is %d, and all nodes support %d", inForce, highest),
			Meaning:  "What is new in this release is still switched off.",
			Remedy:   "Once the cluster is healthy and you trust the release, raise it as docs/operate/upgrade.md says. No node can go back afterwards.",
			Commands: run("chronik cluster health"),
		})
	}
}
