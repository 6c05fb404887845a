package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/setup"
)

const (
	serviceExample = setup.ServiceSettings + "/secure"
	// registryPort is the port that serializers and the examples expect.
	registryPort = "8081"

	handOut = `
Copy the .pem files to the nodes and clients on other machines, those with passwords and Prometheus too.
Nodes use them within two seconds, and most clients once they are restarted.
`
	afterNewCA = "New CAs are trusted beside the old ones.\n" + handOut +
		"When all have them, go on with \"init renew\", and after that with \"init drop-old-ca\".\n"
	withoutSealingKeys = "This directory has no sealing keys. If the other nodes have mirror.secret.key, remote.restore.secret.key,\n" +
		"audit.log.destination or connections.max.reauth.ms, copy those lines to the new node before you start it.\n"
	afterDrop = "Only the newest CAs are trusted.\n" + handOut +
		"Open connections stay. To end those of old certificates, restart the nodes one by one.\n"
)

const firstStepsTemplate = `{expiries}
{authority} can make more certificates. Keep it safe; no node needs it.
Back it up: it also has the key without which users cannot be restored from an object store.
Each node writes an audit log to audit.log in its data directory.

{start}
The administrator's file for --command-config is {client}:
{client text}kcat -F and other programs with librdkafka take {librdkafka} instead.

Create a first user with a password, and let her use a topic:
  chronik user create alice {as administrator}
  chronik acl create {as administrator} \
    --principal alice --producer --consumer --topic greetings --group alice

She connects to {sasl} with these settings ("init user alice" makes a certificate instead):
{password text}
The console is at {console} and its certificate is signed by {ca}.
People log in there with their passwords. To give the administrator one:
  chronik user create {administrator} {as administrator}

Serializers reach the schema registry through the HTTP listener, which is off. "chronik schema" and the console do not need it.
To turn it on for node 1, add these lines to {server}, and restart the node:
{http text}The registry is then at {registry} and its certificate is signed by {ca}.
Clients log in with a password or a certificate. This asks for alice's password, and lists the subjects of her topics:
  curl --user alice --cacert {ca} {subjects}

Metrics, for Prometheus and by hand:
  prometheus --config.file {prometheus} --storage.tsdb.path prometheus-data
  sed 's/^/Authorization: Bearer /' {token} | curl -H @- --cacert {ca} {metrics}
`

// firstSteps returns the instructions that init prints for a new directory. They contain no secret.
func firstSteps(plan setup.Plan, nodes []setup.Holder, administrator setup.Holder) string {
	start := "Start each node in a terminal of its own:\n"
	switch {
	case setup.IsForService(nodes[0].Dir):
		start = "As root, copy each node's directory to its host, if that is another, and start the service there:\n"
	case !plan.IsLocal():
		start = "Copy each node's directory to the same path on its host (scp -rp), and start it there:\n"
	}
	for _, h := range nodes {
		start += startCommand(h)
	}
	if setup.IsForService(serviceExample) && !setup.IsForService(nodes[0].Dir) {
		start += "The systemd service cannot use these files. For it, run init as root with --dir " + serviceExample + ".\n"
	}
	registry, listener, server := net.JoinHostPort(plan.Hosts[0], registryPort), ":"+registryPort, nodes[0].File(setup.ServerFile)
	if plan.IsLocal() {
		listener = registry
	}
	if setup.IsForService(nodes[0].Dir) {
		server = filepath.Join(setup.ServiceSettings, setup.ServerFile)
	}
	client := shellPath(administrator.File(setup.ClientFile))
	return strings.NewReplacer(
		"{expiries}", expiries(nodes...)+expiries(administrator), "{start}", start,
		"{authority}", shellPath(filepath.Join(filepath.Dir(nodes[0].Dir), setup.AuthorityFile)),
		"{prometheus}", shellPath(filepath.Join(filepath.Dir(nodes[0].Dir), setup.PrometheusFile)),
		"{librdkafka}", shellPath(administrator.File(setup.LibrdkafkaFile)),
		"{administrator}", setup.Administrator, "{client}", client, "{client text}", indent(administrator.ClientProperties()),
		"{as administrator}", "--brokers "+printable.Command("%s", plan.Address(1, setup.SSLPort))+" --command-config "+client,
		"{sasl}", plan.Address(1, setup.SASLPort), "{password text}", indent(administrator.PasswordProperties("alice", "PASSWORD")),
		"{token}", shellPath(nodes[0].File(setup.TokenFile)), "{ca}", shellPath(nodes[0].File(setup.NodesCAFile)),
		"{server}", shellPath(server), "{http text}", indent(nodes[0].HTTPProperties(listener)),
		"{registry}", "https://"+registry, "{subjects}", printable.Command("%s", "https://"+registry+"/subjects"),
		"{console}", "https://"+plan.Address(1, setup.AdminPort)+"/",
		"{metrics}", printable.Command("%s", "https://"+plan.Address(1, setup.AdminPort)+"/metrics"),
	).Replace(firstStepsTemplate)
}

func userSteps(h setup.Holder) string {
	return fmt.Sprintf("%s\nUser:%s may do what ACLs allow. The file for --command-config is %s:\n%s"+
		"kcat -F and other programs with librdkafka take %s instead.\n",
		expiries(h), h.Name, shellPath(h.File(setup.ClientFile)), indent(h.ClientProperties()), shellPath(h.File(setup.LibrdkafkaFile)))
}

func nodeSteps(h setup.Holder) string {
	return expiries(h) + "\nWith that directory at the same path on its host, the node joins the cluster by:\n" + startCommand(h) +
		"\"chronik node join\" then gives it partitions, and makes it a voter if the quorum needs one.\n"
}

func startCommand(h setup.Holder) string {
	if setup.IsForService(h.Dir) {
		return serviceCommands(h)
	}
	if h.Host == "localhost" {
		return indent(printable.Command("chronik-server --config %s", relative(h.File(setup.ServerFile))))
	}
	return indent(printable.Command("chronik-server --config %s  # on %s", h.File(setup.ServerFile), h.Host))
}

// serviceCommands returns the commands that make a host's systemd service run a node. tar keeps the files' owner.
func serviceCommands(h setup.Holder) string {
	start := printable.Command("cp %s %s/ && systemctl enable --now chronik", h.File(setup.ServerFile), setup.ServiceSettings)
	if h.Host == "localhost" {
		return indent(start)
	}
	below := strings.TrimPrefix(h.Dir, setup.ServiceSettings+"/")
	return indent(printable.Command("tar -cC %s %s", setup.ServiceSettings, below) + " | " +
		printable.Command("ssh %s sudo tar -xC %s", h.Host, setup.ServiceSettings) + "\n" + start + "  # on " + h.Host)
}

func expiries(holders ...setup.Holder) string {
	var b strings.Builder
	for _, h := range holders {
		fmt.Fprintf(&b, "%s has a certificate until %s.\n", shellPath(h.Dir), h.Until.Format(time.DateOnly))
	}
	return b.String()
}

// shellPath returns a path as one would type it in a shell in the working directory.
func shellPath(path string) string { return printable.Command("%s", relative(path)) }

// relative shortens a path below the working directory, unless it would then look like a flag.
func relative(path string) string {
	here, err := os.Getwd()
	if below := strings.TrimPrefix(path, here+string(filepath.Separator)); err == nil && !strings.HasPrefix(below, "-") {
		return below
	}
	return path
}

func indent(lines string) string {
	return "  " + strings.ReplaceAll(strings.TrimSuffix(lines, "\n"), "\n", "\n  ") + "\n"
}
