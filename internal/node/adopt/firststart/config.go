package firststart

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/node/adopt/plan"
	"github.com/chronik/chronik/internal/node/config"
)

// CheckConfig compares a broker's configuration with Kafka's metadata, and returns the configuration to run with. That
// is usually c. If c describes a single node but the metadata shows a cluster, as with a dynamic quorum (KIP-853), the
// result is c with the voters added. An error tells the operator which settings to change.
func CheckConfig(c *config.Config, kafka *kraft.Cluster) (*config.Config, error) {
	needed := plan.RequiredNodes(kafka, []model.NodeID{c.NodeID})
	voters := dynamicVoters(kafka)
	oneOfSeveralVoters := len(voters) > 1 && slices.Contains(voters, c.NodeID)
	clustered := len(needed) > 1 || oneOfSeveralVoters
	isBroker := func(node model.NodeID) bool {
		return slices.Contains(needed, node) || slices.ContainsFunc(kafka.Brokers, func(b kraft.Broker) bool {
			return b.ID == node
		})
	}
	refuse := func(cause string, args ...any) (*config.Config, error) {
		return nil, fmt.Errorf("%s: %s", fmt.Sprintf(cause, args...), votersAdvice(kafka, needed))
	}
	const dedicated = "node %d is a voter and was no broker, and only brokers can be adopted; leave the dedicated controllers stopped"
	if c.Cluster == nil && clustered && c.WithVoters != nil {
		if i := slices.IndexFunc(voters, func(v model.NodeID) bool { return !isBroker(v) }); i >= 0 {
			return refuse(dedicated, voters[i])
		}
		var err error
		if c, err = c.WithVoters(kafka.QuorumVoters); err != nil {
			return nil, err
		}
	}
	switch {
	case c.Cluster == nil && len(needed) > 1:
		return refuse("the brokers %v have replicas, and the configuration describes a single node", needed)
	case c.Cluster == nil:
		return c, nil
	case len(c.Cluster.Peers) == 0 && !c.Cluster.Bootstrap:
		return refuse("the configuration names no voter")
	}
	for _, p := range c.Cluster.Peers {
		if !isBroker(p.Node) {
			return refuse(dedicated, p.Node)
		}
	}
	return c, nil
}

// dynamicVoters returns the voters' ids if Kafka had a dynamic quorum, and nil otherwise.
func dynamicVoters(kafka *kraft.Cluster) (voters []model.NodeID) {
	for item := range strings.SplitSeq(kafka.QuorumVoters, ",") {
		id, _, _ := strings.Cut(item, "@")
		if node, err := strconv.ParseInt(id, 10, 32); err == nil {
			voters = append(voters, model.NodeID(node))
		}
	}
	return voters
}

// votersAdvice suggests settings that make up to three of the brokers the voters.
func votersAdvice(kafka *kraft.Cluster, brokers []model.NodeID) string {
	if len(brokers) == 1 {
		return "for a single node, write process.roles=broker,controller, and leave controller.quorum.voters and " +
			"controller.quorum.bootstrap.servers out"
	}
	const (
		voters = 3
		port   = 9192
	)
	var items []string
	for _, node := range brokers[:min(len(brokers), voters)] {
		host := "HOST"
		if i := slices.IndexFunc(kafka.Brokers, func(b kraft.Broker) bool { return b.ID == node && len(b.Endpoints) > 0 }); i >= 0 {
			host = kafka.Brokers[i].Endpoints[0].Host
		}
		items = append(items, fmt.Sprintf("%d@%s", node, net.JoinHostPort(host, strconv.Itoa(port))))
	}
	advice := fmt.Sprintf("give all brokers the same list of brokers as voters, each with a free port, such as %q",
		"controller.quorum.voters="+strings.Join(items, ","))
	if len(brokers) > voters {
		advice += fmt.Sprintf(`, and the brokers that are not in it "raft.addr=:%d" too`, port)
	}
	return advice
}

// Config returns the configuration with which this node runs: c, completed with Kafka's voters if c describes a single
// node although the node is part of a cluster. The voters come from the inventory at the first start, and from the plan
// afterwards.
func (n *Node) Config(c *config.Config) (*config.Config, error) {
	if n.inventory != nil {
		return CheckConfig(c, n.inventory.Metadata)
	}
	p := n.stored().plan
	singleNode := len(p.Members) == 1 && len(p.Voters) == 1
	if c.Cluster != nil || c.WithVoters == nil || singleNode {
		return c, nil
	}
	return c.WithVoters(p.KafkaVoters)
}
