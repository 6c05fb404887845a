package kubernetes

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/packaging/check"
)

// nodeAddress is the address of the one Kubernetes node.
const nodeAddress = "10.200.0.1"

// up starts the Kubernetes that all tests share, and returns its directory.
var up = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "kubernetes")
	if err != nil {
		return "", err
	}
	os.Setenv("HOME", dir)
	os.Setenv("KUBECONFIG", dir+"/kubeconfig")
	command := []string{"./up", dir}
	for _, dist := range [...]string{os.Getenv("CHECK_DIST"), os.Getenv("CHECK_PREVIOUS")} {
		images, _ := filepath.Glob(filepath.Join(dist, check.ForHost+".image.tar"))
		command = append(command, images...)
	}
	if out, err := check.Try(command...); err != nil {
		return "", fmt.Errorf("start Kubernetes: %w\n%s", err, out)
	}
	return dir, nil
})

// unpack returns a directory with the files of the release's archive.
func unpack(t *testing.T) string {
	dir := t.TempDir()
	check.Run(t, "tar", "-xf", check.Released(t, check.ForHost+".tar.gz"), "-C", dir, "--strip-components", "1")
	return dir
}

// release is a Helm release called chronik, in a namespace and with a storage class of its own.
type release struct {
	t                *testing.T
	namespace, chart string
}

// newRelease prepares a namespace that enforces the strictest Pod Security Standard, with some volumes.
// Kubernetes takes minutes, so it skips the test without -long.
func newRelease(t *testing.T, namespace string, volumes int) *release {
	check.Long(t)
	check.Begin(t)
	dir, err := up()
	check.Must(t, err)
	r := &release{t, namespace, check.Released(t, "chronik-*.tgz")}
	r.apply(fmt.Sprintf(`{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: restricted}}}`,
		namespace))
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := check.Try("bash", "-c", `kubectl -n $0 get pods,pvc,services,endpointslices -o wide
				kubectl -n $0 get events --sort-by .lastTimestamp | tail -n 60
				for pod in $(kubectl -n $0 get pods -o name); do kubectl -n $0 logs $pod --all-containers --prefix --tail 50; done
				tail -n 8 "$1"/*.log | cut -c-400`, namespace, dir)
			t.Log(out)
		}
		check.Try(r.helm("uninstall", "chronik")...)
	})
	if volumes > 0 {
		r.addVolumes(volumes)
	}
	return r
}

func (r *release) kubectl(args ...string) []string {
	return append([]string{"kubectl", "--namespace", r.namespace}, args...)
}

func (r *release) helm(args ...string) []string {
	return append([]string{"helm", "--namespace", r.namespace}, args...)
}

// run runs kubectl.
func (r *release) run(args ...string) string {
	r.t.Helper()
	return check.Run(r.t, r.kubectl(args...)...)
}

// get returns a JSONPath expression of an object.
func (r *release) get(object, expression string) string {
	r.t.Helper()
	return r.run("get", object, "-o", "jsonpath="+expression)
}

// await waits until a JSONPath expression of an object contains want.
func (r *release) await(object, expression, want string) {
	r.t.Helper()
	check.Await(r.t, want, r.kubectl("get", object, "-o", "jsonpath="+expression)...)
}

// exec repeats a shell command in a pod until it prints want.
func (r *release) exec(pod int, command, want string) {
	r.t.Helper()
	check.Await(r.t, want, r.kubectl("exec", "chronik-"+strconv.Itoa(pod), "--", "sh", "-ec", command)...)
}

func (r *release) apply(manifest string) {
	r.t.Helper()
	check.Run(r.t, "sh", "-c", `echo "$0" | kubectl create -f -`, "---\n"+manifest)
}

// addVolumes does the work of a provisioner. The kubelet applies fsGroup to local volumes, as it does to disks.
func (r *release) addVolumes(count int) {
	var manifests []string
	for range count {
		dir, err := os.MkdirTemp("", "volume")
		check.Must(r.t, err)
		manifests = append(manifests, fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {generateName: volume-}, spec: {
			storageClassName: %s, capacity: {storage: 20Gi}, accessModes: [ReadWriteOnce], local: {path: %q},
			nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}}}`,
			r.namespace, dir))
	}
	r.apply(strings.Join(manifests, "\n---\n"))
}

// deploy returns the command that installs or upgrades the release. The machine may be small and busy.
func (r *release) deploy(args ...string) []string {
	return r.helm(append([]string{"upgrade", "--install", "--reuse-values", "chronik", r.chart, "--set",
		`image.repository=chronik,resources.requests.cpu=10m,settings.broker\.session\.timeout\.ms=9000,storage.className=` + r.namespace,
	}, args...)...)
}

// rollOut installs or upgrades the release, and waits for the result.
func (r *release) rollOut(args ...string) {
	r.t.Helper()
	check.Run(r.t, r.deploy(args...)...)
	r.awaitRollout()
}

func (r *release) awaitRollout() {
	r.t.Helper()
	r.run("rollout", "status", "statefulset/chronik", "--timeout", "9m")
	r.exec(0, "chronik cluster health", "healthy")
}

// host returns the name of a pod.
func (r *release) host(pod int) string {
	return fmt.Sprintf("chronik-%d.chronik-nodes.%s.svc.cluster.local", pod, r.namespace)
}

// inside returns the cluster for a plaintext client inside Kubernetes. It dials until DNS caches have a new pod's
// address, because franz-go gives up on a name that is not found.
func (r *release) inside() check.Cluster {
	bootstrap := "chronik." + r.namespace + ".svc.cluster.local:9092"
	return check.At(bootstrap, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		for ticks := time.Tick(time.Second); ; {
			conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, address)
			if err == nil {
				return conn, nil
			}
			select {
			case <-ticks:
			case <-ctx.Done():
				return nil, err
			}
		}
	}))
}

// createTopic creates the topic of check.Cluster, with a replica on each voter.
func (r *release) createTopic() {
	r.t.Helper()
	r.exec(0, "chronik topic create "+check.Topic+" -p 3 -r 3 || true; chronik topic list", check.Topic)
}
