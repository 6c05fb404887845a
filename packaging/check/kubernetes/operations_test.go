package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/packaging/check"
)

// The chart changes first and the image later, as for somebody who has set image.tag.
func TestUpgradeFromThePreviousRelease(t *testing.T) {
	r := newRelease(t, "previous", 4)
	charts, _ := filepath.Glob(os.Getenv("CHECK_PREVIOUS") + "/chronik-*.tgz")
	previous := &release{t, r.namespace, charts[0]}
	r.run("create", "secret", "generic", "keys", "--from-literal", "a=b")
	previous.rollOut("--values", "testdata/previous.yaml")
	c := r.inside()
	check.Contains(t, c.Create(t), "cluster Y2hyb25pay1jaGFydC0wMQ, 4 partitions of 3 replicas")
	c.Produce(t, "before")

	r.rollOut("--set", "image.tag="+strings.TrimSuffix(strings.TrimPrefix(filepath.Base(charts[0]), "chronik-"), ".tgz"))
	c.Produce(t, "between")
	r.rollOut("--set", "image.tag=")
	c.Produce(t, "after")

	t.Log("a full stop, as older releases need it")
	r.run("delete", "statefulset", "chronik")
	r.run("wait", "--for", "delete", "pod/chronik-0", "pod/chronik-1", "pod/chronik-2", "--timeout", "5m")
	r.rollOut()
	c.Holds(t, "before", "between", "after")
}

func TestOperations(t *testing.T) {
	r := newRelease(t, "operations", 4)
	r.rollOut()
	r.createTopic()
	c := r.inside()
	c.Produce(t, "first")

	for pod := range 3 {
		name := fmt.Sprint("pod/chronik-", pod)
		r.run("delete", name)
		began := time.Now()
		r.await(name, "{.status.containerStatuses[0].ready}", "true")
		t.Logf("%s is ready %.0f s after its predecessor ended", name, time.Since(began).Seconds())
	}

	t.Log("deleting all pods is a rolling restart")
	r.run("delete", "pods", "chronik-2", "chronik-1", "chronik-0", "--wait=false")
	r.awaitDelayedStop(0, 1)
	r.awaitAllReplaced()

	t.Log("a reassignment to every node leaves all pods ready")
	r.startSlowReassignment(c)
	for pod := range 3 {
		r.exec(pod, "wget -qO- http://localhost:19092/readyz", "true")
	}
	r.exec(0, "chronik cluster balance --end-throttle", "")

	t.Log("scale up and down")
	r.rollOut("--set", "replicas=4")
	r.exec(0, "chronik node join 3 --yes", "")
	r.exec(0, "chronik node drain 3 --yes", "")
	check.Run(t, r.deploy("--set", "replicas=3")...)
	r.run("wait", "--for", "delete", "pod/chronik-3", "--timeout", "5m")
	r.exec(0, "chronik node remove 3 --yes", "")
	r.awaitRollout()

	t.Log("a pod that is down can be upgraded first")
	r.loseVolume(0)
	check.Run(t, r.deploy("--set", `settings.num\.partitions=6`)...)
	r.awaitDelayedStop(2, 0)
	r.run("patch", "statefulset/chronik", "-p", `{"spec": {"updateStrategy": {"rollingUpdate": {"partition": 0}}}}`)
	r.run("delete", "pod/chronik-0")
	r.await("pod/chronik-0", "{.metadata.annotations.chronik/settings}", "num.partitions=6")
	r.addVolumes(1)
	r.awaitRollout()
	c.Holds(t, "first")
}

// awaitAllReplaced waits until no pod is being deleted, and all are ready.
func (r *release) awaitAllReplaced() {
	r.t.Helper()
	r.await("pods", "[{range .items[*]}{.metadata.deletionTimestamp}{.status.containerStatuses[0].ready} {end}]", "[true true true ]")
}

// startSlowReassignment moves a partition to each node, at a rate at which none arrives.
func (r *release) startSlowReassignment(c check.Cluster) {
	t, admin := r.t, kadm.NewClient(c.Connect(r.t))
	defer admin.Close()
	r.exec(0, `chronik topic create moving -p 3 -r 1 -c 'leader.replication.throttled.replicas=*' -c 'follower.replication.throttled.replicas=*'
		for p in 0 1 2; do seq 300000 | chronik topic produce moving -p $p; done
		chronik cluster config set leader.replication.throttled.rate=1024 follower.replication.throttled.rate=1024`, "")
	topics, err := admin.ListTopics(check.WaitContext(t), "moving")
	check.Must(t, err)
	var moves kadm.AlterPartitionAssignmentsReq
	for _, p := range topics["moving"].Partitions {
		moves.Assign("moving", p.Partition, []int32{p.Leader, (p.Leader + 1) % 3})
	}
	_, err = admin.AlterPartitionAssignments(check.WaitContext(t), moves)
	check.Must(t, err)
	for pod := range 3 { // a node lists a replica once it has applied the reassignment
		r.exec(pod, `wget -qO- 'http://localhost:19092/debug/partitions?topic=moving' | grep -c moving`, "2")
	}
	running, err := admin.ListPartitionReassignments(check.WaitContext(t), topics.TopicsSet())
	if err != nil || len(running["moving"]) != 3 {
		t.Fatalf("the reassignments are %v: %v", running, err)
	}
}

// The test does the work of a cloud's controller, and kube-proxy that of its load balancers.
func TestSingleNodeBehindALoadBalancer(t *testing.T) {
	r := newRelease(t, "single", 1)
	check.Run(t, r.deploy("--set", "replicas=1,voters=1,external.type=LoadBalancer,external.allowAnonymous=true")...)
	check.Await(t, "has no address yet", r.kubectl("logs", "chronik-0", "-c", "locate")...)
	for service, ip := range map[string]string{"chronik-bootstrap": "10.97.0.1", "chronik-0": "10.97.0.2"} {
		r.run("patch", "service", service, "--subresource", "status", "-p", `{"status": {"loadBalancer": {"ingress": [{"ip": "`+ip+`"}]}}}`)
	}
	r.awaitRollout()
	c := check.At("10.97.0.1:9094", outside(nil, "10.97.0.1", "10.97.0.2"))
	c.Create(t)
	c.Produce(t, "hello")
	r.rollOut("--set", `settings.num\.partitions=6`)
	c.Holds(t, "hello")
}

// The nodes get logins first, and TLS later. Each time, they first accept nodes without the new proof.
func TestSecuringARunningCluster(t *testing.T) {
	r := newRelease(t, "securing", 3)
	r.rollOut()
	r.createTopic()
	r.inside().Produce(t, "hello")
	r.issue(t.TempDir(), "nodes")
	r.run("create", "secret", "generic", "admin", "--from-literal", "password="+adminPassword)
	r.rollOut("--set", `sasl.secretName=admin,settings.cluster\.ssl\.required=false`)
	r.rollOut("--set", `settings.cluster\.ssl\.required=true`)
	r.rollOut("--set", `tls.secretName=tls,settings.cluster\.ssl\.required=false`)
	r.rollOut("--set", `settings.cluster\.ssl\.required=true`)
	r.exec(0, "chronik topic grep "+check.Topic+" hello", "hello")
}
