//go:build linux

package nets

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
)

// Link is one direction of traffic between two nodes, or between a node and the clients.
type Link struct {
	From, To int
}

// Both returns both directions between a and b.
func Both(a, b int) []Link { return []Link{{a, b}, {b, a}} }

// Between returns all links between two sets of nodes, in both directions.
func Between(one, other []int) []Link {
	var links []Link
	for _, a := range one {
		for _, b := range other {
			links = append(links, Both(a, b)...)
		}
	}
	return links
}

// addRules installs a node's nftables rules. Packets are dropped on arrival, so that the sender gets no error. Clients have
// no rules, so packets to them are dropped when they leave the node.
func (n *Network) addRules(node int) error {
	return n.nft(node, `add table inet faults; `+
		`add set inet faults from { type ipv4_addr; }; `+
		`add set inet faults to { type ipv4_addr; }; `+
		`add set inet faults ports { type inet_service; }; `+
		`add chain inet faults in { type filter hook input priority -300; }; `+
		`add chain inet faults out { type filter hook output priority -300; }; `+
		`add rule inet faults in ip saddr @from counter drop; `+
		`add rule inet faults in tcp dport @ports counter drop; `+
		`add rule inet faults out ip daddr @to counter drop`)
}

func (n *Network) nft(node int, commands string) error {
	return run(append(n.Inside(node), "nft", commands)...)
}

// Cut drops all packets on the links until heal is called. Cuts are counted: a link that was cut twice needs both heals.
func (n *Network) Cut(links []Link) (heal func() error, err error) {
	err = n.change(links, 1)
	return func() error { return n.change(links, -1) }, err
}

// Block drops all that is sent to a port of a node until heal is called, as a firewall does. The node's own connections go on
// working. Unlike cuts, blocks are not counted.
func (n *Network) Block(node, port int) (heal func() error, err error) {
	element := fmt.Sprintf("element inet faults ports { %d }", port)
	// Adding it again lets the second of two heals succeed.
	return func() error { return n.nft(node, "add "+element+"; delete "+element) }, n.nft(node, "add "+element)
}

// change adds by to each link's count of cuts, and updates the rules of links that become cut or healed.
func (n *Network) change(links []Link, by int) error {
	var err error
	for _, l := range links {
		was := n.cuts[l] > 0
		n.cuts[l] += by
		if is := n.cuts[l] > 0; is != was {
			err = errors.Join(err, n.set(l, is))
		}
	}
	return err
}

func (n *Network) set(l Link, cut bool) error {
	verb := "delete"
	if cut {
		verb = "add"
	}
	if l.To == Clients {
		return n.nft(l.From, fmt.Sprintf("%s element inet faults to { %s }", verb, n.Addr(Clients)))
	}
	return n.nft(l.To, fmt.Sprintf("%s element inet faults from { %s }", verb, n.Addr(l.From)))
}

// Unplug returns all links of a node. While they are cut, others do not even see its connections close.
func (n *Network) Unplug(node int) []Link {
	var links []Link
	for other := range n.nodes + 1 {
		if other != node {
			links = append(links, Both(node, other)...)
		}
	}
	return links
}

// Dropped counts the packets that were dropped so far.
func (n *Network) Dropped() (int64, error) {
	var sum int64
	for node := 1; node <= n.nodes; node++ {
		args := append(n.Inside(node), "nft", "-j", "list", "table", "inet", "faults")
		out, err := exec.Command(args[0], args[1:]...).Output()
		if err != nil {
			return 0, fmt.Errorf("count dropped packets: %w", err)
		}
		packets, err := droppedIn(out)
		if err != nil {
			return 0, err
		}
		sum += packets
	}
	return sum, nil
}

// droppedIn sums the packet counters in nft's JSON listing of a table.
func droppedIn(table []byte) (int64, error) {
	var listed struct {
		Nftables []struct {
			Rule *struct {
				Expr []struct {
					Counter *struct{ Packets int64 }
				}
			}
		}
	}
	if err := json.Unmarshal(table, &listed); err != nil {
		return 0, fmt.Errorf("nft: %w", err)
	}
	var sum int64
	for _, item := range listed.Nftables {
		if item.Rule == nil {
			continue
		}
		for _, e := range item.Rule.Expr {
			if e.Counter != nil {
				sum += e.Counter.Packets
			}
		}
	}
	return sum, nil
}

// Nodes returns all nodes except the given ones.
func (n *Network) Nodes(but ...int) []int {
	var nodes []int
	for node := 1; node <= n.nodes; node++ {
		if !slices.Contains(but, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
