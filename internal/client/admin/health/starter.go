package health

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// readLog is systemd's command. Checks suggest it for any node, and Fit replaces it.
const readLog = "journalctl -u chronik"

// StarterOf returns what starts the cluster's nodes, or "" if they disagree or do not say. A node that is down cannot be
// asked, so it is taken to be run like its peers. Under "chronik-server dev", a node that has died is started again by hand.
func StarterOf(s *survey.State) nodeinfo.Starter {
	var all []nodeinfo.Starter
	for _, n := range s.Nodes {
		if m := machineOf(n); m != nil && m.StartedBy != "" && !slices.Contains(all, m.StartedBy) {
			all = append(all, m.StartedBy)
		}
	}
	switch {
	case slices.Contains(all, nodeinfo.ByDev):
		return nodeinfo.ByDev
	case len(all) == 1:
		return all[0]
	}
	return ""
}

// howToStart returns a sentence that begins with a space, or a command, for starting a node.
func (e *examination) howToStart() (advice string, commands []string) {
	switch e.starter {
	case nodeinfo.BySystemd:
		return " Run the command on the node's machine.", []string{"systemctl start chronik"}
	case nodeinfo.ByDev:
		return " The terminal of chronik-server dev shows the command, unless you added the node by hand.", nil
	case nodeinfo.ByKubernetes:
		return " Kubernetes restarts a pod by itself, and its events say what prevents that.", []string{"kubectl describe pod POD"}
	case nodeinfo.ByContainer:
		return " Start the same container, so that the node has its volume.", nil
	default:
		return " Use the same settings and data directory as before.", nil
	}
}

// Fit rewrites a remedy and its commands, which are written for systemd, for the way in which the nodes are run. It names no
// command of a container runtime, because a node cannot tell which one runs it.
func Fit(by nodeinfo.Starter, remedy string, commands []string) (string, []string) {
	kept := []string{}
	for _, command := range commands {
		advice, instead := fitCommand(by, command)
		if instead != "" {
			kept = append(kept, instead)
		}
		if advice != "" && !strings.Contains(remedy, advice) {
			remedy = strings.TrimRight(remedy, ".:") + ". " + advice
		}
	}
	return remedy, kept
}

// fitCommand returns what there is to say about a command, and what takes its place.
func fitCommand(by nodeinfo.Starter, command string) (advice, instead string) {
	program, rest, _ := strings.Cut(command, " ")
	contained := by == nodeinfo.ByContainer || by == nodeinfo.ByKubernetes
	setting, sets := strings.CutPrefix(command, "chronik-server -o ")
	switch {
	case by == nodeinfo.BySystemd:
	case command == readLog && by == nodeinfo.ByKubernetes:
		return "", "kubectl logs POD"
	case command == readLog:
		return map[nodeinfo.Starter]string{
			nodeinfo.ByDev:       "The log is in the terminal of chronik-server dev, unless you started the node by hand.",
			nodeinfo.ByHand:      "A node logs to its standard error.",
			nodeinfo.ByContainer: "The node's log is that of its container.",
		}[by], ""
	case program == "systemctl" && contained:
		return "A container takes new variables only when it is created again.", ""
	case program == "systemctl":
		return "", ""
	case by == nodeinfo.ByDev && sets && strings.HasPrefix(setting, "remote.storage.url="):
		return "Stop dev with Ctrl+C, and start it again with this option added to its others.", program + " dev " + rest
	case !contained:
	case sets:
		name, value, _ := strings.Cut(strings.Trim(setting, "'"), "=")
		return "In a container, set CHRONIK_" + strings.ToUpper(strings.ReplaceAll(name, ".", "_")) + "=" + value + ".", ""
	case program == "chronik-server" && strings.HasPrefix(rest, "--advertised-addr"):
		return "In a container, KAFKA_ADVERTISED_LISTENERS must have the host and the port that are published.", ""
	case slices.Contains([]string{"iostat", "ps", "sysctl", "timedatectl"}, program):
		return "Run this on the container's host:", command
	}
	return "", command
}
