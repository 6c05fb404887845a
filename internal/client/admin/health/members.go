package health

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/printable"
)

// quorumLost reports whether the metadata is known to be unable to change.
func (e *examination) quorumLost() bool {
	if e.TrustFencing {
		return e.Lost != nil || e.QuorumErr == nil && e.Leader < 0
	}
	return e.Lost != nil || e.QuorumErr == nil && !e.HasQuorum()
}

func (e *examination) checkQuorum() {
	if !e.quorumLost() {
		return
	}
	f := Finding{
		Kind: NoQuorum, What: "the metadata quorum has no leader",
		Meaning: "No leader can be replaced, and no topic or setting can be changed.",
		Remedy: "Start a majority of the voters on their machines, and see that they reach each other. That loses nothing. " +
			"Only if most of them are gone for good, chronik-server recover --help has the way out.",
		Commands: []string{startNode, readLog},
		Reason:   fmt.Sprintf("the metadata quorum has no leader with a majority of the voters (%s)", survey.Some(e.IDs(survey.Node.Votes))),
	}
	if lost := e.Lost; lost != nil {
		voters := "the voters"
		if len(lost.Voters) > 0 {
			voters = some("voter", lost.Voters)
		}
		f.What = fmt.Sprintf("the metadata quorum is lost: node %d reaches no majority of %s", lost.Node, voters)
		f.Meaning, f.Reason = "Producers and consumers are not served, and nothing can be changed.", lost.Error()
	}
	if silent := e.IDs(notUp); len(silent) > 0 {
		f.What += "; no answer from " + some("node", silent)
	}
	e.add(f)
}

func notUp(n survey.Node) bool { return n.State != survey.Up }

// hangs reports whether the controller has fenced a node because its disk hangs.
func (e *examination) hangs(node int32) bool {
	return slices.ContainsFunc(e.Nodes, func(n survey.Node) bool {
		return n.Report != nil && n.Report.Machine != nil && slices.Contains(n.Report.Machine.HungNodes, node)
	})
}

// stale reports whether the controller has fenced a node because it applies no metadata.
func (e *examination) stale(node int32) bool {
	return slices.ContainsFunc(e.Nodes, func(n survey.Node) bool {
		m := machineOf(n)
		return m != nil && slices.Contains(m.StaleNodes, node)
	})
}

// bringBack says how to bring back nodes that are down, with a space after each sentence.
func (e *examination) bringBack(nodes []int32) (remedy string, commands []string) {
	stopped := slices.DeleteFunc(slices.Clone(nodes), func(n int32) bool { return e.hangs(n) || e.stale(n) })
	if len(stopped) > 0 {
		remedy, commands = "Start "+some("node", stopped)+". ", []string{startNode}
	}
	if hung := slices.DeleteFunc(slices.Clone(nodes), func(n int32) bool { return !e.hangs(n) }); len(hung) > 0 {
		remedy += "Check the disk of " + some("node", hung) + ". "
	}
	if stale := slices.DeleteFunc(slices.Clone(nodes), func(n int32) bool { return !e.stale(n) }); len(stale) > 0 {
		remedy += "Find out what keeps " + some("node", stale) + " from applying the metadata. "
	}
	return remedy, commands
}

func (e *examination) checkNodes() {
	reason := "nodes that are down or do not answer: " + survey.Some(e.IDs(notUp))
	changeable := !e.quorumLost() && len(e.IDs(func(n survey.Node) bool { return n.State == survey.Unreachable })) == 0
	for _, n := range e.Nodes {
		switch n.State {
		case survey.Unreachable:
			e.add(Finding{
				Kind: NodeSilent, Node: &n.ID, What: "does not answer", Reason: reason,
				Meaning: "The cluster counts it as up, but clients may not reach it either.",
				Remedy:  "Check that it runs, and that its address in advertised.listeners can be reached.", Commands: []string{readLog},
			})
		case survey.Down:
			f := Finding{
				Kind: NodeDown, Node: &n.ID, What: "is down, or cut off from the controller", Reason: reason,
				Meaning: "Its replicas fall behind, and the cluster tolerates one failure less.",
				Remedy:  "Start it on its machine. Replace it only if it is gone for good.", Commands: []string{startNode, readLog},
			}
			if e.hangs(n.ID) {
				f.What, f.Commands = "runs, but its disk hangs", []string{readLog}
				f.Remedy = "Check the disk that its log names. The node recovers by itself once the disk answers. Replace it if the disk is broken."
			} else if e.stale(n.ID) {
				f.What, f.Remedy, f.Commands = "runs, but cannot lead: it applies no metadata", nodeinfo.StaleRemedy, []string{readLog}
			}
			// A replica of an offline partition cannot be copied, and may be the only one with its records.
			offline := func(p survey.Partition) bool { return p.Offline(e.down) && slices.Contains(p.Replicas, n.ID) }
			if changeable && !slices.ContainsFunc(e.Partitions, offline) {
				f.Commands = append(f.Commands, printable.Command("chronik node replace %d NEW", n.ID))
			}
			e.add(f)
		}
	}
}

// checkVoters reports voters that the leader does not hear, and a vote that is missing. The metadata does not say who has
// once been a voter. But nobody wants an even number of them, so if another node could vote, one has been demoted, or a
// change was left half done.
func (e *examination) checkVoters() {
	if e.QuorumErr != nil || e.quorumLost() {
		return
	}
	voters := e.IDs(survey.Node.Votes)
	meaning := fmt.Sprintf("The metadata cannot change once fewer than %d of the %d voters are up.", len(voters)/2+1, len(voters))
	for _, n := range e.Nodes {
		if !n.Unheard {
			continue
		}
		f := Finding{
			Kind: VoterUnheard, Node: &n.ID, What: "is a voter that the quorum's leader does not hear from", Meaning: meaning,
			Remedy: "Read its log, and repair the network between the nodes.", Commands: []string{readLog},
		}
		if e.hangs(n.ID) {
			f.Remedy = "Check its disk."
		} else if n.State == survey.Down && !e.stale(n.ID) {
			f.Remedy, f.Commands = "Start it on its machine.", []string{startNode, readLog}
		}
		e.add(f)
	}
	others := e.IDs(func(n survey.Node) bool { return !n.Votes() })
	if !e.Chronik || len(voters) == 0 || len(voters)%2 == 1 || len(others) == 0 { // Kafka's brokers cannot become voters
		return
	}
	f := Finding{
		Kind: VoterMissing, What: "a voter is missing: the metadata quorum has " + some("voter", voters), Meaning: meaning,
		Remedy: "Start " + some("node", others) + ". The command that gives the vote is shown then.",
	}
	if spare := e.IDs(func(n survey.Node) bool { return !n.Votes() && n.Serves() }); len(spare) > 0 {
		f.Remedy, f.Commands = "Make another node a voter.", each("chronik cluster quorum add-controller %d", spare[:1])
	}
	e.add(f)
}
