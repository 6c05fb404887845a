package interop

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/nodes/cluster"
	"github.com/chronik/chronik/internal/nodes/command"
)

func installSecuring(ctx context.Context, t *tools) error {
	return errors.Join(installToolbox(ctx, t), installKcat(ctx, t), t.Need(ctx, "curl", "curl"))
}

// The examples of docs/securing.md, in their order.
const (
	exampleInit = iota
	exampleFirstRoll
	exampleUsers
	exampleClient
	exampleSecondRoll
	exampleReview
	examplesEnd
)

// securing is three nodes on their way through docs/securing.md.
type securing struct {
	*ownCluster
	examples []string
	settings map[int][]string // by node
	pages    map[int]string   // the address of each node's
	java     *toolbox
	shop     *shop
}

// runSecuring follows the page, and ends at the first step that fails.
func runSecuring(s *suiteRun) {
	r := &securing{ownCluster: &ownCluster{suiteRun: s}, settings: map[int][]string{}, pages: map[int]string{}}
	defer r.close()
	for _, step := range []struct {
		name string
		take func(*check)
	}{
		{"three open nodes, a producer and a group", r.begins},
		{"1. certificates", r.makesCertificates},
		{"2. a secure listener, an authorizer and TLS between nodes, node by node", func(c *check) { r.rolls(c, exampleFirstRoll) }},
		{"3. users and their rights", r.makesUsers},
		{"4. the clients move", func(c *check) { r.shop.moves(c, r.example(exampleClient, 1)) }},
		{"5. what is open closes, node by node", func(c *check) { r.rolls(c, exampleSecondRoll) }},
		{"every record that was acknowledged is there, and the group has read it", func(c *check) { r.shop.readsBack(c, r.kcatLogin()) }},
		{"the open listener is gone, and ACLs hold", r.isClosed},
	} {
		taken := false
		r.check(step.name, func(c *check) {
			step.take(c)
			taken = true
		})
		if !taken {
			return
		}
	}
	r.stopsCleanly(r.Cluster)
}

func (r *securing) begins(c *check) {
	page, err := os.ReadFile(filepath.Join(c.tools.checkout(), "docs", "securing.md"))
	c.NoError(err)
	for _, m := range regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		r.examples = append(r.examples, m[1])
	}
	c.Equal("examples of the page", len(r.examples), examplesEnd)

	r.Cluster, err = cluster.Bare()
	c.NoError(err)
	var voters []string
	for id := 1; id <= cluster.Size; id++ {
		n := r.ByHand(freeAddress(c), nil, serverPath(c), "--config", nodeName(id)+".properties")
		n.SecureAddr, n.ClusterAddr, r.pages[id] = freeAddress(c), freeAddress(c), freeAddress(c)
		voters = append(voters, fmt.Sprint(id, "@", n.ClusterAddr))
	}
	for _, n := range r.Nodes {
		r.configures(c, n.ID, fmt.Sprint("node.id=", n.ID), "log.dirs="+nodeName(n.ID), "listeners=PLAINTEXT://"+n.Addr,
			"controller.quorum.voters="+strings.Join(voters, ","), noDelay)
	}
	c.NoError(r.Start(c.Ctx, r.ids()...))
	c.NoError(awaitBrokers(c.Ctx, r.Cluster))
	r.suiteRun = r.on(r.Cluster)
	r.view, err = cluster.NewView(r.Cluster)
	c.NoError(err)
	r.creates(c, shopPartitions, shopTopic)
	r.java = startToolbox(c, r.Dir)
	programs, err := cluster.Bare()
	c.NoError(err)
	r.shop = &shop{programs: programs}
	r.shop.moves(c, []string{"bootstrap.servers=" + r.Bootstrap()})
}

func (r *securing) close() {
	if r.shop != nil {
		r.shop.programs.Close(r.broker.options.keep)
	}
	if r.java != nil {
		r.java.kill()
	}
	if r.view != nil {
		r.view.Close()
	}
	if r.Cluster != nil {
		r.Cluster.Close(r.broker.options.keep)
	}
}

// example is the lines of one, with this cluster's addresses and files, and a node in the place
// of node 1.
func (r *securing) example(which, id int) []string {
	here := strings.NewReplacer(
		"kafka1:9092", r.Node(id).Addr, "kafka1:9093", r.Node(id).SecureAddr, "localhost:19092", r.pages[id],
		"kafka2:9093", r.Node(2).SecureAddr, "kafka3:9093", r.Node(3).SecureAddr,
		"kafka1,kafka2,kafka3", "localhost,localhost,localhost",
		"secure/node1", filepath.Join(r.Dir, "secure", fmt.Sprint("node", id)),
		"admin.properties", filepath.Join(r.Dir, "admin.properties"))
	return strings.Split(strings.TrimSpace(here.Replace(r.examples[which])), "\n")
}

// configures puts settings in a node's file, each in the place of the one of its name.
func (r *securing) configures(c *check, id int, settings ...string) {
	for _, setting := range settings {
		name, _, _ := strings.Cut(setting, "=")
		kept := slices.DeleteFunc(r.settings[id], func(old string) bool { return strings.HasPrefix(old, name+"=") })
		r.settings[id] = append(kept, setting)
	}
	writeSettings(c, filepath.Join(r.Dir, nodeName(id)+".properties"), r.settings[id])
}

func (r *securing) makesCertificates(c *check) {
	args := strings.Fields(r.example(exampleInit, 1)[0])
	c.Exec(line{Dir: r.Dir, Args: append([]string{serverPath(c)}, args[1:]...)})
}

func (r *securing) rolls(c *check, example int) {
	for _, n := range r.Nodes {
		_, err := n.Stop()
		c.NoError(err)
		r.configures(c, n.ID, r.example(example, n.ID)...)
		c.NoError(n.Start())
		c.eventually(func() error {
			return command.Succeed(c.Ctx, line{Args: []string{"curl", "-sS", "--fail-with-body", r.pages[n.ID] + "/readyz"}})
		})
		r.shop.goesOn(c)
	}
}

// runsTools runs the scripts of Kafka's that an example calls, and returns what they print.
func (r *securing) runsTools(c *check, example int) (printed string) {
	for _, commandLine := range r.example(example, 1) {
		printed += r.java.tool(c, strings.NewReplacer("kafka-", "", ".sh ", " ", "'", "").Replace(commandLine)).succeeds()
	}
	return printed
}

func (r *securing) makesUsers(c *check) {
	r.runsTools(c, exampleUsers)
	r.creates(c, 1, "payroll") // A node that knows it knows the changes before it.
}

// kcatLogin is the beginning of a command line of the user shop.
func (r *securing) kcatLogin() []string {
	return kcatAs(r.tools, loginOf("shop", bySCRAM512), r.SecureAddrs(), filepath.Join(r.Dir, "secure", "node1", "nodes-ca.pem"))
}

func (r *securing) isClosed(c *check) {
	for _, n := range r.Nodes {
		c.Equal("somebody listens at "+n.Addr, listens(n.Addr), false)
	}
	c.Matches(c.Fails(line{Args: append(r.kcatLogin(), "-C", "-t", "payroll", "-e")}), `Topic authorization failed`)
	writeSettings(c, filepath.Join(r.Dir, "admin.properties"), []string{strings.ReplaceAll(text(r.example(exampleClient, 1)), `"shop`, `"admin`)})
	c.Matches(r.runsTools(c, exampleReview), `'admin' are SCRAM`, `'shop' are SCRAM`, `principal=User:shop, host=\*, operation=WRITE`)
}

func listens(addr string) bool {
	conn, err := net.Dial("tcp", addr)
	return err == nil && conn.Close() == nil
}
