package cluster

import "slices"

// Join prepares a chronik node that joins the cluster through member. The node is not added to Nodes, and not started.
func (c *Cluster) Join(server string, id int, dir string, member *Node) (*Node, error) {
	s, err := NewSpec(id, c.Dir)
	if err != nil {
		return nil, err
	}
	s.DataDir = dir
	s.Peers = []string{peer(member.ID, member.ClusterAddr)}
	s.Flags = []string{"--admin-addr", "none"}
	return ChronikNode(server, s), nil
}

// Rejoin makes a node that lost its data directory join through member, instead of bootstrapping, from its next start on.
func (c *Cluster) Rejoin(n, member *Node) {
	n.DisableBootstrap()
	n.program.Args[slices.Index(n.program.Args, "--peers")+1] = peer(member.ID, member.ClusterAddr)
}

// DisableBootstrap makes a chronik node with an empty data directory join its peers, from its next start on.
func (n *Node) DisableBootstrap() {
	n.program.Args = slices.DeleteFunc(slices.Clone(n.program.Args), func(arg string) bool { return arg == "--bootstrap" })
}
