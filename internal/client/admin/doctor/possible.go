package doctor

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/host"
)

// This file says what can be done in the cluster's present state, so that no finding suggests a command that would be
// refused, or would never finish.

// Answers reports whether the cluster has a quorum, and every node that it counts as up was reached.
func (f *Facts) Answers() bool {
	return f.Err == nil && !f.QuorumLost() && !slices.ContainsFunc(f.Nodes, func(n Node) bool { return !n.down() && !n.reached() })
}

// whole reports whether all nodes are up, in sync, and can take replicas.
func (f *Facts) whole() bool {
	behind, _ := partitionsWhere(f, func(_ *Topic, p survey.Partition) bool { return p.Leader < 0 || len(p.ISR) < len(p.Replicas) })
	return f.Answers() && len(behind) == 0 && !slices.ContainsFunc(f.Nodes, func(n Node) bool {
		return n.down() || slices.ContainsFunc(n.Host.Directories, func(d host.Directory) bool { return d.Full })
	})
}

// hasOffline reports whether a node has a replica of a partition without a leader. Such a replica cannot be moved.
func (f *Facts) hasOffline(id int32) bool {
	found, _ := partitionsWhere(f, func(_ *Topic, p survey.Partition) bool { return p.Leader < 0 && slices.Contains(p.Replicas, id) })
	return len(found) > 0
}

// canDrain reports whether other nodes can take all replicas of a node.
func (f *Facts) canDrain(id int32) bool {
	stuck, _ := partitionsWhere(f, func(_ *Topic, p survey.Partition) bool {
		return slices.Contains(p.Replicas, id) && len(p.Replicas) >= len(f.Nodes)
	})
	return len(stuck) == 0 && !f.hasOffline(id)
}

// obstacle returns what has to be fixed before a command can work, or "".
func (f *Facts) obstacle(command string) string {
	words := strings.Fields(command)
	if words[0] != "chronik" || words[1] == "doctor" || words[1] == "profile" {
		return ""
	}
	needsAllNodes := slices.ContainsFunc([]string{
		"cluster balance", "cluster elect", "node drain", "node join",
	}, func(name string) bool { return strings.HasPrefix(strings.Join(words[1:], " "), name) })
	switch {
	case f.QuorumLost():
		return "the quorum is back"
	case slices.Contains(words, "--unclean"): // it is for partitions that are offline
	case needsAllNodes && !f.whole():
		return "all nodes are up, in sync, and have disk space"
	}
	return ""
}

// withholdCommands removes the commands that cannot work yet, and says in the remedy when they will.
func (all findings) withholdCommands(f *Facts) {
	for i := range all {
		var until string
		all[i].Commands = slices.DeleteFunc(all[i].Commands, func(command string) bool {
			obstacle := f.obstacle(command)
			until = max(until, obstacle)
			return obstacle != ""
		})
		if until != "" {
			all[i].Remedy = strings.TrimRight(all[i].Remedy, ".:") + ". Further commands are shown once " + until + "."
		}
	}
}
