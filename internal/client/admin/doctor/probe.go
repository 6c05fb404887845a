package doctor

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/loopback"
)

// probeSlow is far longer than a round trip around the world.
const probeSlow = time.Second

// checkAddresses reports advertised addresses that clients cannot use.
func checkAddresses(f *Facts, out *findings) {
	if f.Err != nil {
		out.add(blameCertificate(f.Err, Finding{
			Status: Critical, What: f.Err.Error(), Meaning: "Clients with these addresses and settings cannot use the cluster.",
			Remedy: "Start the nodes, or correct --brokers or the profile. " +
				"If other nodes are up, name one of them, such as -b localhost:9093 for chronik-server dev.",
			Commands: run("chronik profile list"),
		}))
	}
	wrong := func(status Status, what, meaning string, nodes ...int32) {
		out.add(Finding{
			Status: status, What: what, Meaning: meaning,
			Remedy:   "If the node runs, give it an address at which all clients reach it (advertised.listeners), or fix the network path.",
			Commands: run("chronik-server --advertised-addr HOST"),
		}, nodes...)
	}
	const stuck = "Clients get metadata from any node, and then fail on every partition and group that this one leads."
	var local []int32
	remote := false
	for _, n := range f.Nodes {
		switch {
		case n.down(), f.QuorumLost() && n.Err != nil:
			out.unreached(&n)
		case refusedCertificate("", n.Err) != nil:
			what := fmt.Sprintf("%s cannot be used: %v", n.Address, n.Err)
			out.add(blameCertificate(n.Err, Finding{Status: Critical, What: what, Meaning: stuck}), n.ID)
		case n.Err != nil:
			wrong(Critical, fmt.Sprintf("the advertised address %s cannot be used from here: %v", n.Address, n.Err), stuck, n.ID)
		case n.WrongNode != "":
			wrong(Critical, fmt.Sprintf("the advertised address %s leads to %s", n.Address, n.WrongNode), stuck, n.ID)
		case onLoopback(n.Address):
			local = append(local, n.ID)
		default:
			remote = true
		}
	}
	if remote && len(local) > 0 {
		wrong(Warning, "the advertised address is on loopback, unlike that of other nodes",
			"Clients on other machines reach only a part of the cluster.", local...)
	}
}

func onLoopback(address string) bool {
	name, _, _ := net.SplitHostPort(address)
	return loopback.Is(name)
}

// checkProbes reports leaders that fail or are slow to return their partitions' end offsets.
func checkProbes(f *Facts, out *findings) {
	unseenTopics(f, out)
	for _, n := range f.Nodes {
		finding := Finding{
			Status: Critical, Meaning: "Producers and consumers of these partitions wait or fail.",
			Remedy: "If it lasts, read the node's log.", Commands: run("journalctl -u chronik"),
		}
		switch {
		case !n.reached():
			out.unreached(&n)
			continue
		case f.Lost != nil:
			continue
		case n.Probe.Err != nil:
			finding.What = "no answer for the partitions that it leads: " + n.Probe.Err.Error()
		case len(n.Probe.Failed) > 0:
			finding.What = "it leads but does not serve " + survey.Named("partition", n.Probe.Failed)
			finding.cause = f.damageBehind(&n)
		case n.Probe.Took > probeSlow:
			finding.Status, finding.What = Warning, "the answer for its partitions took "+n.Probe.Took.Round(time.Millisecond).String()
		default:
			continue
		}
		if f.canDrain(n.ID) {
			finding.Remedy = "If it lasts, read the node's log, and move its partitions away."
			finding.Commands = append(finding.Commands, run("chronik node drain %d", n.ID)...)
		}
		out.add(finding, n.ID)
	}
}

// damageBehind returns the Reason of a node's damaged replica, if the probe has failed only where no leader is left. The
// metadata keeps a damaged leader that no other replica can replace.
func (f *Facts) damageBehind(n *Node) string {
	offline := make(map[string]bool)
	for _, name := range f.Names(func(p *survey.Partition) bool { return p.Leader < 0 }) {
		offline[name] = true
	}
	other := slices.ContainsFunc(n.Probe.Failed, func(failed string) bool { return !offline[strings.Fields(failed)[0]] })
	for _, found := range f.verdict.Findings {
		if !other && found.Kind == health.Kind(nodeinfo.DamagedReplica) && *found.Node == n.ID {
			return found.Reason
		}
	}
	return ""
}
