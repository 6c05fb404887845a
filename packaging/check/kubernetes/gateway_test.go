package kubernetes

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/packaging/check"
)

const (
	// gatewayDomain and gatewayPort are those of testdata/routes.yaml.
	gatewayDomain = ".kafka.example"
	gatewayPort   = "9443"
	// gatewaySource is the address from which pods see the machine connect to a ClusterIP.
	gatewaySource = "10.244.0.1"
)

// defineRoutes installs the TLSRoute of a release and channel of Gateway API, until the test ends.
func (r *release) defineRoutes(version, channel string) {
	file := fmt.Sprintf("%s@%s/config/crd/%s/gateway.networking.k8s.io_tlsroutes.yaml", os.Getenv("CHECK_GATEWAY_API"), version, channel)
	r.run("create", "-f", file)
	r.t.Cleanup(func() {
		check.Try(r.helm("uninstall", "chronik")...) // Helm needs the definition for that
		r.run("delete", "-f", file)
	})
	check.Await(r.t, "tlsroutes", "kubectl", "api-resources")
}

// routes returns a line for each TLSRoute of the listener in testdata/routes.yaml: its name, Service and port.
func (r *release) routes() string {
	return r.run("get", "tlsroutes", "-o", `go-template={{range $route := .items}}{{range .spec.parentRefs}}
		{{- if eq (print .kind " " .namespace "/" .name " " .sectionName) "Gateway default/shared kafka"}}
		{{- range $host := $route.spec.hostnames}}{{range $route.spec.rules}}{{range .backendRefs}}
		{{- println $host .name .port}}{{end}}{{end}}{{end}}{{end}}{{end}}{{end}}`)
}

// No pod starts, because there are no volumes.
func TestGatewayAPIAcceptsTheRoutes(t *testing.T) {
	for _, api := range [...]struct{ version, channel, want string }{{"v1.4.1", "experimental", "v1alpha2"}, {"v1.6.3", "standard", "v1"}} {
		t.Run(api.version, func(t *testing.T) {
			r := newRelease(t, "routes-"+api.want, 0)
			r.defineRoutes(api.version, api.channel)
			const services = `{range .items[?(@.spec.ports[0].port==9094)]}{.spec.type}:{.spec.externalTrafficPolicy} {end}`
			check.Run(t, r.deploy("--set", "skipCheck=true,sasl.secretName=admin,external.type=LoadBalancer")...)
			check.Run(t, r.deploy("--set", "external.trafficPolicy=Local")...)
			check.Contains(t, r.get("services", services+"."), strings.Repeat("LoadBalancer:Local ", 4))

			notes := check.Run(t, r.deploy("--values", "testdata/routes.yaml", "--set", "external.trafficPolicy=")...)
			check.Contains(t, notes, "bootstrap at node-bootstrap.kafka.example:9443")
			check.Contains(t, r.get("services", services+"."), strings.Repeat("ClusterIP: ", 4))
			check.Contains(t, check.Run(t, r.helm("get", "manifest", "chronik")...), "gateway.networking.k8s.io/"+api.want+"\n")
			check.Contains(t, r.routes(), "node-2.kafka.example chronik-2 9094\nnode-bootstrap.kafka.example chronik-bootstrap 9094")
			check.Contains(t, r.get("networkpolicy/chronik", "{.spec.ingress[?(@.ports[0].port==9094)].from}"), gatewaySource)
		})
	}
}

// startGateway does the work of a Gateway's controller: it starts HAProxy with the routes that Kubernetes has now.
func (r *release) startGateway(serverOptions string) (stop func()) {
	frontend := `defaults
		mode tcp
		timeout connect 5s
		timeout client 10m
		timeout server 10m
	frontend gateway
		bind ` + nodeAddress + ":" + gatewayPort + `
		tcp-request inspect-delay 5s
		tcp-request content accept if { req.ssl_hello_type 1 }` + "\n"
	var backends string
	for line := range strings.Lines(r.routes()) {
		route := strings.Fields(line)
		frontend += fmt.Sprintf("use_backend %s if { req.ssl_sni -i %s }\n", route[1], route[0])
		backends += fmt.Sprintf("backend %s\nserver service %s:%s %s\n",
			route[1], r.get("service/"+route[1], "{.spec.clusterIP}"), route[2], serverOptions)
	}
	file := r.t.TempDir() + "/haproxy.cfg"
	check.Must(r.t, os.WriteFile(file, []byte(frontend+backends), 0o600))
	haproxy := exec.CommandContext(r.t.Context(), "haproxy", "-db", "-n", "100", "-f", file)
	haproxy.Stderr = os.Stderr
	check.Must(r.t, haproxy.Start())
	check.Await(r.t, ":"+gatewayPort, "ss", "-ltn")
	return func() {
		check.Must(r.t, haproxy.Process.Kill())
		_ = haproxy.Wait() // it reports the signal
	}
}

// throughGateway returns the cluster for a client that reaches nothing but the gateway, and verifies each name.
func (r *release) throughGateway(keys string) check.Cluster {
	var hosts []string
	for _, id := range [...]string{"bootstrap", "0", "1", "2", "3"} {
		hosts = append(hosts, "node-"+id+gatewayDomain)
	}
	check.Run(r.t, "sh", "-c", `echo "$0" >>/etc/hosts`, nodeAddress+" "+strings.Join(hosts, " "))
	return check.At(hosts[0]+":"+gatewayPort, outside(r.trusting(keys), hosts...),
		kgo.SASL(plain.Auth{User: "admin", Pass: adminPassword}.AsMechanism()))
}

// exchange writes a value to a partition on each node, and reads them. There is one replica, so no other node can answer.
func exchange(t *testing.T, client *kgo.Client, topic string, nodes int, value string) {
	t.Helper()
	const partitions = 12
	_, err := kadm.NewClient(client).CreateTopic(check.WaitContext(t), partitions, 1, nil, topic)
	if !errors.Is(err, kerr.TopicAlreadyExists) {
		check.Must(t, err)
	}
	for p := range int32(partitions) {
		check.Must(t, client.ProduceSync(check.WaitContext(t), &kgo.Record{Topic: topic, Partition: p, Value: []byte(value)}).FirstErr())
	}
	client.AddConsumeTopics(topic)
	read, leaders := 0, map[int32]bool{}
	for ctx := check.WaitContext(t); read < partitions && ctx.Err() == nil; {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if string(r.Value) == value {
				read++
			}
		})
	}
	topics, err := kadm.NewClient(client).ListTopics(check.WaitContext(t), topic)
	check.Must(t, err)
	topics.EachPartition(func(p kadm.PartitionDetail) { leaders[p.Leader] = true })
	if read != partitions || len(leaders) != nodes {
		t.Fatalf("read %q %d times from the nodes %v, want %d times from %d nodes", value, read, leaders, partitions, nodes)
	}
}

func TestOneGatewayForAllNodes(t *testing.T) {
	r, keys := newRelease(t, "gateway", 4), t.TempDir()
	r.defineRoutes("v1.6.3", "standard")
	r.issue(keys, "nodes")
	r.run("create", "secret", "generic", "admin", "--from-literal", "password="+adminPassword)
	cluster := r.throughGateway(keys)
	r.rollOut("--values", "testdata/routes.yaml")
	stop := r.startGateway("")
	client := cluster.Connect(t, kgo.ConsumeTopics("three"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	exchange(t, client, "three", 3, "first")
	r.awaitAudited(gatewaySource)

	t.Log("the same client goes on after a pod's restart")
	r.run("delete", "pod/chronik-1")
	r.awaitAllReplaced()
	exchange(t, client, "three", 3, "restarted")

	t.Log("scale up and down")
	r.rollOut("--set", "replicas=4")
	r.exec(0, "chronik node join 3 --yes", "")
	stop()
	stop = r.startGateway("")
	exchange(t, client, "four", 4, "scaled")
	_, err := kadm.NewClient(client).DeleteTopic(check.WaitContext(t), "four")
	check.Must(t, err)
	client.PurgeTopicsFromClient("four")
	r.exec(0, "chronik node drain 3 --yes", "")
	check.Run(t, r.deploy("--set", "replicas=3")...)
	r.run("wait", "--for", "delete", "pod/chronik-3", "--timeout", "5m")
	r.exec(0, "chronik node remove 3 --yes", "")
	if routes := r.routes(); strings.Contains(routes, "chronik-3") {
		t.Fatal("the removed node has a route:\n", routes)
	}
	exchange(t, client, "three", 3, "scaled down")

	t.Log("with the PROXY protocol, the nodes see the client's address")
	stop()
	r.rollOut("--set", "external.trustedProxies={192.0.2.0/24,"+gatewaySource+"}")
	stop = r.startGateway("send-proxy-v2")
	exchange(t, client, "three", 3, "proxied")
	r.awaitAudited(nodeAddress)
	stop()
}
