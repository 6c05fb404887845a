package health

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/printable"
)

func (e *examination) checkQuorum() {
	if !e.QuorumLost() {
		return
	}
	how, commands := e.howToStart()
	f := Finding{
		Kind: NoQuorum, What: "the metadata quorum has no leader", Commands: commands,
		Meaning: "The metadata cannot change: no leader can be replaced, and no topic or setting can be changed. " +
			"A partition is served for as long as its leader and enough of its in-sync replicas are up.",
	}
	f.Reason = f.What
	if lost := e.Lost; lost != nil {
		voters := "the voters"
		if len(lost.Voters) > 0 {
			voters = survey.Named("voter", lost.Voters)
		}
		f.What = fmt.Sprintf("the metadata quorum is lost: node %d reaches no majority of %s", lost.Node, voters)
		f.Reason = "the metadata quorum is lost"
	}
	start := "a majority of the voters"
	if silent := e.IDs(notUp); len(silent) > 0 {
		start = survey.Named("node", silent)
		f.What, f.Reason = f.What+"; no answer from "+start, f.Reason+"; nodes that do not answer: "+survey.Some(silent)
	} else if e.Lost != nil {
		f.Reason = f.What
	}
	f.Remedy = "Start " + start + ", or repair the network between the nodes. That loses nothing." + how +
		" Rebuild the quorum only if most voters are gone for good. To read how, run chronik-server recover --help."
	e.noQuorum = e.add(f)
}

func notUp(n survey.Node) bool { return n.State != survey.Up }

// outage is what is known of why a node is down.
type outage int

const (
	stopped   outage = iota // as far as can be seen
	listening               // its port is open
	diskHangs
	appliesNothing
)

func (e *examination) outageOf(n survey.Node) outage {
	for _, peer := range e.Nodes {
		if m := machineOf(peer); m != nil && slices.Contains(m.HungNodes, n.ID) {
			return diskHangs
		} else if m != nil && slices.Contains(m.StaleNodes, n.ID) {
			return appliesNothing
		}
	}
	if n.Listens {
		return listening
	}
	return stopped
}

// checkNodes reports the nodes that are not up. Those that are down in the same way share their Reason and their remedy.
func (e *examination) checkNodes() {
	for _, n := range e.Nodes {
		var f Finding
		switch n.State {
		case survey.Up:
			continue
		case survey.Down:
			f = e.downFinding(n)
		default:
			silent := e.IDs(func(n survey.Node) bool { return n.State == survey.Unreachable })
			f = Finding{
				Kind: NodeSilent, What: "does not answer", Reason: survey.Named("node", silent) + agree(len(silent), " does", " do") + " not answer",
				Meaning: "The cluster counts such a node as up, but it was not reached from here. Other clients may not reach it either.",
				Remedy:  "Check the network path to its address in advertised.listeners. A node that has stopped is reported as down in a moment.",
			}
		}
		f.Node = &n.ID
		e.ofNode[n.ID] = e.add(f)
		e.blame(e.noQuorum, e.ofNode[n.ID], "")
	}
}

func (e *examination) downFinding(n survey.Node) Finding {
	how := e.outageOf(n)
	alike := e.IDs(func(o survey.Node) bool { return o.State == survey.Down && e.outageOf(o) == how })
	nodes := survey.Named("node", alike)
	f := Finding{Kind: NodeDown, Meaning: "The cluster tolerates fewer failures until all nodes are back.", Commands: []string{readLog}}
	switch how {
	case stopped:
		f.What, f.Reason = "is down, or cut off from the controller", nodes+agree(len(alike), " is", " are")+" down"
		f.Remedy = "Start " + nodes + "."
		advice, commands := e.howToStart()
		safety, lastResort := e.whileAwaited(alike)
		f.Remedy, f.Commands = f.Remedy+safety+advice+lastResort, commands
	case listening:
		f.What = "is down, although its port is open"
		f.Reason = nodes + agree(len(alike), " is down, although its port is open", " are down, although their ports are open")
		f.Remedy = "Read the log of " + nodes + ". A node that is starting joins by itself. Otherwise it hangs, or is cut off from the controller."
	case diskHangs:
		f.What = "runs, but its disk hangs"
		f.Remedy = "Check the disk that its log names. The node recovers by itself once the disk answers."
	case appliesNothing:
		f.What, f.Remedy = "runs, but cannot lead: it applies no metadata", nodeinfo.StaleRemedy
	}
	// A replica of an offline partition cannot be copied, and may be the only one with its records.
	offline := func(p survey.Partition) bool { return p.Offline(e.down) && slices.Contains(p.Replicas, n.ID) }
	changeable := !e.QuorumLost() && !slices.ContainsFunc(e.Nodes, func(n survey.Node) bool { return n.State == survey.Unreachable })
	// The nodes of dev and the pods of a StatefulSet come back under their own ids.
	renewed := e.starter == nodeinfo.ByDev || e.starter == nodeinfo.ByKubernetes
	if changeable && !renewed && how != listening && !slices.ContainsFunc(e.Partitions, offline) {
		f.IfGone = printable.Command("chronik node replace %d NEW", n.ID)
	}
	return f
}

// checkVoters reports voters that the leader does not hear, and a vote that is missing. The metadata does not say who has
// once been a voter. But nobody wants an even number of them, so if another node could vote, one has been demoted, or a
// change was left half done.
func (e *examination) checkVoters() {
	if e.QuorumErr != nil || e.QuorumLost() {
		return
	}
	voters := e.IDs(survey.Node.Votes)
	meaning := fmt.Sprintf("The metadata cannot change once fewer than %d of the %d voters are up.", len(voters)/2+1, len(voters))
	// A node that has stopped does not vote, although it counts as unheard only later.
	absent := e.IDs(func(n survey.Node) bool {
		return n.Votes() && (n.Unheard || n.State == survey.Down && e.outageOf(n) == stopped)
	})
	for _, id := range absent {
		cause := e.ofNode[id]
		if cause != nil {
			line := fmt.Sprintf("the metadata quorum has %d of its %d voters, and needs %d", len(voters)-len(absent), len(voters), len(voters)/2+1)
			e.effects[cause.Reason] = []Effect{{VoterUnheard, Degraded, line}}
		}
		if e.Node(id).Unheard {
			e.blame(cause, e.add(Finding{
				Kind: VoterUnheard, Node: &id, What: "is a voter that the quorum's leader does not hear from", Meaning: meaning,
				Remedy: "See that it runs, and that the nodes reach each other's cluster ports.", Commands: []string{readLog},
			}), "")
		}
	}
	others := e.IDs(func(n survey.Node) bool { return !n.Votes() })
	if !e.Chronik || len(voters) == 0 || len(voters)%2 == 1 || len(others) == 0 { // Kafka's brokers cannot become voters
		return
	}
	f := Finding{
		Kind: VoterMissing, What: "a voter is missing: the metadata quorum has " + survey.Named("voter", voters), Meaning: meaning,
		Remedy: "Start " + survey.Named("node", others) + ". The command that gives the vote is shown then.",
	}
	if spare := e.IDs(func(n survey.Node) bool { return !n.Votes() && n.Runs() }); len(spare) > 0 {
		f.Remedy, f.Commands = "Make another node a voter.", survey.Commands("chronik cluster quorum add-controller %d", spare[:1])
	}
	e.add(f)
}
