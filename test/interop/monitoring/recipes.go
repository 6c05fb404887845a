package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/setup"
	"github.com/chronik/chronik/test/interop/harness"
)

// startSecured takes the steps of docs/operate/monitoring.md for three nodes of "chronik-server init".
func startSecured(c *harness.Check, programs *cluster.Cluster) prometheus {
	var above []int
	for _, port := range []setup.Port{setup.SSLPort, setup.ClusterPort, setup.SASLPort} {
		for i := range cluster.Size {
			above = append(above, int(port)+i)
		}
	}
	port, err := nodes.FreePort(above[1:]...)
	c.NoError(err)
	dir := filepath.Join(programs.Dir, "secure")
	c.Exec(command.Line{Args: []string{c.ServerPath(), "init", "--dir", dir, "--nodes", "3", "--kafka-port", strconv.Itoa(port)}})
	for i := range cluster.Size {
		file := filepath.Join(dir, fmt.Sprint("node", i+1), setup.ServerFile)
		c.NoError(programs.AddProgram(harness.LocalAddress(port+i), nil, c.ServerPath(), "--config", file).Start())
	}
	config := filepath.Join(dir, setup.PrometheusFile)
	c.WriteFile(filepath.Join(filepath.Dir(config), "alerts.yml"), c.ReadFile(monitoringFile(c.Tools, "alerts.yml")))
	return startConfigured(c, programs, config)
}

// showsSecured also covers the default names of the metrics, and targets without a namespace.
func (p prometheus) showsSecured(c *harness.Check) {
	p.awaits(c, "sum(up) == 3 and count(up) == 3")
	var rules struct{ Groups []struct{ Name string } }
	c.NoError(p.get(c.Ctx, "rules", &rules))
	c.Equal("groups of rules", rules.Groups, "[{chronik}]")
	p.open(c, "").showsFixed(c, map[string]lines{
		"Active controllers": {"": exactly(1)}, "Nodes serving": {"": exactly(3)}, "Nodes not scraped": {"": exactly(0)},
		"Under-replicated": {"": exactly(0)},
	})
}

// scrapesDev runs the manual's command in namespaces of its own, because the example names the default ports. The command
// must name a storage path: the default is the folder of dev's nodes, or in Debian's build one of the system.
func scrapesDev(c *harness.Check) {
	page := c.ReadFile(filepath.Join(c.Tools.Checkout(), "docs", "operate", "monitoring.md"))
	commands := regexp.MustCompile(`(?m)^prometheus .+`).FindAllString(page, -1)
	c.Equal("commands that start Prometheus", len(commands), 2)
	for _, line := range commands {
		c.Matches(line, ` --storage\.tsdb\.path \w`)
	}
	dir, err := os.MkdirTemp("", "chronik-dev-")
	c.NoError(err)
	defer os.RemoveAll(dir)
	c.NoError(os.Symlink(monitoringFile(c.Tools, ""), filepath.Join(dir, "monitoring")))
	const script = `cd "$1" && ip link set lo up || exit
		"$2" dev &
		"$3"/$4 --web.listen-address localhost:9090 &
		for _ in $(seq 120); do
			"$3/promtool" query instant http://localhost:9090 'sum(up)' | grep '=> 3 ' && exit
			sleep 1
		done
		exit 1`
	c.Exec(command.Line{Args: []string{"unshare", "--net", "--pid", "--fork", "--kill-child", "sh", "-c", script, "sh",
		dir, c.ServerPath(), c.Tools.Prometheus, commands[0]}})
}
