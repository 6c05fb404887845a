package kubernetes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/packaging/check"
)

// The steps share one release, because starting pods takes most of the time.
func TestProduction(t *testing.T) {
	began := time.Now()
	step := func(name string) { t.Logf("%3.0f s: %s", time.Since(began).Seconds(), name) }
	r, keys := newRelease(t, "production", 3), t.TempDir()

	step("install with TLS, SASL, racks, external addresses, a ServiceMonitor and an arbitrary user")
	r.run("create", "-f", "testdata/servicemonitor.yaml")
	r.issue(keys, "first")
	r.run("create", "secret", "generic", "admin", "--from-literal", "password="+adminPassword+"\n",
		"--from-literal", "mirror.secret.key="+adminPassword, "--from-literal", "remote.restore.secret.key="+adminPassword,
		"--from-literal", "cluster.secret=known to the pods of this test")
	r.run("create", "secret", "generic", "users", "--from-literal", "alice=her-own-password")
	check.Await(t, "", r.kubectl("get", "servicemonitors")...)
	r.rollOut("--values", "testdata/production.yaml", "--set-file", `apply.files.topics\.yaml=testdata/topics.yaml`)
	r.exec(0, "id", "uid=1000680000")
	r.exec(0, "chronik node list | grep -c zone-a", "3")
	r.createTopic()
	r.isScraped(keys)
	r.exec(0, "chronik export", "team.orders:\n    partitions: 2\n    replicas: 3")
	r.exec(0, "chronik quota list", "user=CN=app")

	step("the first user creates a second, who connects from outside")
	address, network := nodeAddress+":"+r.get("service/chronik-bootstrap", "{.spec.ports[0].nodePort}"), outside(r.trusting(keys), nodeAddress)
	r.exec(0, "echo secret | chronik user create shop || true; chronik user list", "shop")
	r.exec(0, "chronik acl create --principal shop --operation read,write --topic "+check.Topic, "")
	admin := check.At(address, network, kgo.SASL(plain.Auth{User: "admin", Pass: adminPassword}.AsMechanism()))
	admin.Produce(t, "first")
	check.At(address, network, kgo.SASL(scram.Auth{User: "shop", Pass: "secret"}.AsSha512Mechanism())).Holds(t, "first")
	alice := check.At(address, network, kgo.SASL(scram.Auth{User: "alice", Pass: "her-own-password"}.AsSha512Mechanism())).Connect(t)
	defer alice.Close()
	if err := alice.Ping(check.WaitContext(t)); err != nil {
		t.Fatal("the user of the files cannot log in: ", err)
	}
	anonymous := check.At(address, network, kgo.RequestRetries(0)).Connect(t)
	defer anonymous.Close()
	if anonymous.Ping(check.WaitContext(t)) == nil {
		t.Fatal("a client needs no login")
	}

	step("a client on another machine keeps its address") // kube-proxy replaces that of the machine's own processes
	check.Run(t, "sh", "-ec", `ip netns add client
		ip link add client up type veth peer name eth0 netns client
		ip address add 10.201.0.1/24 dev client
		ip -n client address add 10.201.0.2/24 dev eth0
		ip -n client link set eth0 up
		ip -n client route add default via 10.201.0.1
		export CHRONIK_PROFILES_FILE="$0/profiles"
		echo secret | "$0/bin/chronik" profile create shop --brokers "$1" --user shop --set security.protocol=SASL_SSL \
			--set sasl.mechanism=SCRAM-SHA-512 --set ssl.truststore.location="$2/ca.crt"
		ip netns exec client "$0/bin/chronik" topic list`, unpack(t), address, keys)
	r.awaitAudited("10.201.0.2")

	step("an upgrade waits while a voter has lost its volume")
	r.issue(keys, "renewed")
	r.loseVolume(0)
	check.Run(t, r.deploy("--reset-values", "--values", "testdata/production.yaml", "--set", `settings.num\.partitions=6`)...)
	r.awaitDelayedStop(2, 0)
	admin.Produce(t, "second")
	check.Await(t, "renewed", "sh", "-c", "openssl s_client -connect "+r.host(1)+":9092 </dev/null 2>&1")
	r.exec(2, "true", "")

	step("the voter returns with an empty volume, and the upgrade goes on")
	r.addVolumes(1)
	r.awaitRollout()
	r.exec(0, `chronik cluster quorum describe | grep -c ' active-controller \| voter '`, "3")
	r.exec(0, "chronik cluster config get num.partitions --node 0", "6")
	admin.Holds(t, "first", "second")
	check.Contains(t, r.run("logs", "job/chronik-apply"), "The cluster matches the files")
	if files := r.get("configmap/chronik-apply", "{.data}"); strings.Contains(files, "team.orders") {
		t.Fatal("the topic's file is still there: ", files)
	}
	r.exec(0, "chronik topic list", "team.orders") // although its file is gone

	step("a mistyped setting fails the upgrade before it touches a pod")
	generation := r.get("statefulset/chronik", "{.metadata.generation}")
	out, err := check.Try(r.deploy("--set", `settings.num\.partitions=abc`)...)
	if err == nil || r.get("statefulset/chronik", "{.metadata.generation}") != generation {
		t.Fatal("the upgrade has begun:\n", out)
	}
	check.Contains(t, r.run("logs", "job/chronik-check"), "num.partitions")

	step("without that check, it stops only the pod that was upgraded")
	check.Run(t, r.deploy("--set", `settings.num\.partitions=abc,skipCheck=true`)...)
	r.await("pod/chronik-2", "{.status.containerStatuses[0].lastState.terminated.message}", "num.partitions")
	r.restartContainer(0)
	admin.Produce(t, "third")

	step("helm rollback repairs it")
	check.Run(t, r.helm("rollback", "chronik", "2")...)
	r.awaitRollout()
	admin.Holds(t, "first", "second", "third")

	step("uninstall does not wait")
	check.Run(t, r.helm("uninstall", "chronik")...)
	check.Await(t, "[]", r.kubectl("get", "pods", "-l", "app.kubernetes.io/name=chronik", "-o", "jsonpath={.items}")...)
}

// isScraped follows the ServiceMonitor to each pod, as Prometheus would.
func (r *release) isScraped(keys string) {
	r.t.Helper()
	monitor := strings.Fields(r.get("servicemonitor/chronik",
		"{range .spec.endpoints[0]}{.port} {.scheme} {.path} {.tlsConfig.serverName} {.tlsConfig.ca.secret.key}{end}"))
	selector := r.run("get", "servicemonitor/chronik", "-o", "go-template={{range $k, $v := .spec.selector.matchLabels}}{{$k}}={{$v}},{{end}}")
	targets := strings.Fields(r.run("get", "endpointslices", "-l", strings.TrimSuffix(selector, ","), "-o", `go-template=
		{{- range $slice := .items}}{{range $port := .ports}}{{if eq .name "`+monitor[0]+`"}}
		{{- range $slice.endpoints}}{{index .addresses 0}}:{{$port.port}} {{end}}{{end}}{{end}}{{end}}`))
	if len(targets) != 3 {
		r.t.Fatalf("the targets are %q", targets)
	}
	for _, target := range targets {
		check.Await(r.t, "chronik_build_info", "curl", "-fsS", "--cacert", keys+"/"+monitor[4], "--connect-to", "::"+target,
			monitor[1]+"://"+monitor[3]+monitor[2])
	}
}

// awaitAudited waits until a node has recorded a login on the external listener from an address.
func (r *release) awaitAudited(address string) {
	r.t.Helper()
	check.Await(r.t, `"address":"`+address+":", "sh", "-c", `for pod in 0 1 2; do
		kubectl -n $0 exec chronik-$pod -- grep EXTERNAL /var/lib/kafka/data/chronik/audit.log; done; true`, r.namespace)
}

// loseVolume deletes a pod with its claim. The next one stays pending until there is another volume.
func (r *release) loseVolume(pod int) {
	r.t.Helper()
	r.run("delete", fmt.Sprint("pvc/data-chronik-", pod), fmt.Sprint("pod/chronik-", pod), "--wait=false")
	r.await(fmt.Sprint("pvc/data-chronik-", pod), "{.status.phase}", "Pending")
}

// awaitDelayedStop waits until a deleted pod says that it waits for another.
func (r *release) awaitDelayedStop(pod, other int) {
	r.t.Helper()
	uid := r.get(fmt.Sprint("pod/chronik-", pod), "{.metadata.uid}")
	r.await("events", `{.items[?(@.involvedObject.uid=="`+uid+`")].message}`, fmt.Sprintf("until chronik-%d is ready", other))
}

// restartContainer ends a pod's broker, and waits until the next one is ready.
func (r *release) restartContainer(pod int) {
	r.t.Helper()
	name := fmt.Sprint("pod/chronik-", pod)
	check.Try(r.kubectl("exec", name, "--", "kill", "1")...) // the command may end with its container
	r.await(name, "{range .status.containerStatuses[0]}{.lastState.terminated.reason} {.ready}{end}", "Completed true")
}
