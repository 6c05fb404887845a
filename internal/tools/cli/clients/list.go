// Package clients implements "chronik client", which shows who is connected and subscribes to clients' metrics (KIP-714).
package clients

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// Command is "chronik client".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "client", Short: "Show who is connected, and subscribe to clients' metrics"}
	c.AddCommand(listCommand(env), metricsCommand(env))
	return c
}

func listCommand(env *cli.Env) *cobra.Command {
	var q nodeinfo.ConnectionQuery
	var from string
	var nodes []int32
	c := &cobra.Command{
		Use:   "list",
		Short: "List the connections to all nodes, with user, software and traffic",
		Long: `List the open connections. A client has one or more to each node that it uses. IN and OUT count
the bytes to and from the node since the connection was opened. The filters for text match
any part of it, in any case.

You need the DESCRIBE ACL on the cluster. Apache Kafka cannot list its connections.`,
		Example: `  chronik client list
  chronik client list --sort in --limit 10
  chronik client list --software librdkafka --address 10.0.0.0/8`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := completeQuery(&q, from); err != nil {
				return err
			}
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			progress := env.Progress("asking the nodes", 0)
			answers, err := askNodes(cmd.Context(), cluster, &q, nodes)
			progress.Done()
			if len(answers) == 0 {
				return err
			}
			found := q.Merge(answers)
			return errors.Join(err, env.Print(found, func(p *cli.Page) { printConnections(p, found) }))
		},
	}
	f := c.Flags()
	f.StringVar(&q.ClientID, "client-id", "", "only client ids that contain this `text`")
	f.StringVar(&q.User, "user", "", "only users that contain this `text`")
	f.StringVar(&q.Software, "software", "", "only libraries whose name and version contain this `text`")
	f.StringVar(&q.Listener, "listener", "", "only listeners that contain this `text`")
	f.StringVar(&from, "address", "", "only clients at this IP `address`, or in a network such as 10.0.0.0/8")
	f.Int32SliceVar(&nodes, "node", nil, "only connections to the nodes with these `ids`")
	f.StringVar(&q.Sort, "sort", "client-id", "the `column` to sort by: "+strings.Join(nodeinfo.ConnectionOrders(), ", "))
	f.BoolVar(&q.Reverse, "reverse", false, "reverse the order, which has the largest counts and the latest times first")
	f.IntVar(&q.Limit, "limit", 1000, fmt.Sprintf("list this `number` of connections at most, up to %d", nodeinfo.ConnectionsMax))
	cli.CompleteFlag(c, "sort", cli.Words(nodeinfo.ConnectionOrders()...))
	return c
}

// completeQuery checks the flags, and adds --address to the query.
func completeQuery(q *nodeinfo.ConnectionQuery, from string) (err error) {
	switch orders := nodeinfo.ConnectionOrders(); {
	case !slices.Contains(orders, q.Sort):
		return cli.Usagef("--sort %s is none of %s", q.Sort, strings.Join(orders, ", "))
	case q.Limit < 1 || q.Limit > nodeinfo.ConnectionsMax:
		return cli.Usagef("--limit must be from 1 to %d", nodeinfo.ConnectionsMax)
	case max(len(q.ClientID), len(q.User), len(q.Software), len(q.Listener)) > nodeinfo.FilterBytesMax:
		return cli.Usagef("a filter may have %d bytes at most", nodeinfo.FilterBytesMax)
	case from == "":
		return nil
	}
	if ip, err := netip.ParseAddr(from); err == nil {
		q.From = netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
		return nil
	}
	if q.From, err = netip.ParsePrefix(from); err != nil {
		return cli.Usagef("--address %s is neither an IP address nor a network such as 10.0.0.0/8", from)
	}
	return nil
}

// askNodes asks the given nodes, or all that are up. It returns the answers that it got, and an error for each other node.
func askNodes(ctx context.Context, c *client.Cluster, q *nodeinfo.ConnectionQuery, nodes []int32) ([]*nodeinfo.Connections, error) {
	described, err := c.BrokerMetadata(ctx)
	if err != nil {
		return nil, err
	}
	up := described.Brokers.NodeIDs()
	if len(nodes) == 0 {
		nodes = up
	}
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	answers, errs := make([]*nodeinfo.Connections, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		if slices.Contains(up, node) {
			asking.Go(func() { answers[i], errs[i] = askNode(ctx, c, q, node) })
		} else {
			errs[i] = fmt.Errorf("node %d is down or does not exist; see chronik node list", node)
		}
	}
	asking.Wait()
	if slices.Contains(errs, errDenied) {
		return nil, errDenied
	}
	return slices.DeleteFunc(answers, func(a *nodeinfo.Connections) bool { return a == nil }), errors.Join(errs...)
}

var errDenied = errors.New("listing connections needs an ACL that allows DESCRIBE on the cluster")

func askNode(ctx context.Context, c *client.Cluster, q *nodeinfo.ConnectionQuery, node int32) (*nodeinfo.Connections, error) {
	resp, err := nodeinfo.Request{Connections: q}.Send(ctx, c.Broker(node))
	if err != nil {
		return nil, fmt.Errorf("the connections of node %d are missing: %w", node, err)
	}
	switch r := nodeinfo.ParseReport(resp); {
	case r != nil && r.Limited:
		return nil, errDenied
	case r == nil || r.Connections == nil:
		return nil, client.NeedsChronik(fmt.Sprintf("node %d does not list its connections, since it is Apache Kafka", node))
	case r.Node != node:
		return nil, fmt.Errorf("the address of node %d leads to node %d: check its advertised.listeners", node, r.Node)
	default:
		return r.Connections, nil
	}
}

func printConnections(p *cli.Page, found *nodeinfo.Connections) {
	if found.Matching == 0 {
		p.Line("None of the %d connections matches.", found.Total)
		return
	}
	rows := p.Table("client-id", "user", "address", "node", "listener", "software", "version", "since", "requests", "in", "out")
	for _, c := range found.Listed {
		rows.Row(c.ClientID, c.User, c.Address, c.Node, c.Listener, c.SoftwareName, c.SoftwareVersion,
			time.UnixMilli(c.Since).Format(time.RFC3339), c.Requests, printable.Bytes(c.BytesIn), printable.Bytes(c.BytesOut))
	}
	if len(found.Listed) < found.Matching {
		p.Line("These are the first %d of %d. Use a filter or --limit to see others.", len(found.Listed), found.Matching)
	}
}
