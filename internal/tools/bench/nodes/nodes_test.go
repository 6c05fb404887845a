package nodes

import (
	"context"
	"errors"
	"io/fs"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Three real nodes start, report their usage, recover from killed leaders, and leave no files behind.
func TestChronik(t *testing.T) {
	require.Slow(t)
	require.NotShort(t)
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	server := filepath.Join(t.TempDir(), "chronik-server")
	build := exec.Command("go", "build", "-o", server, "github.com/chronik/chronik/cmd/chronik-server")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Setenv("TMPDIR", t.TempDir())
	system := Chronik{Server: server}
	described, err := system.Describe(t.Context())
	if err != nil || described.Name != "chronik" || described.Version == "" || strings.Contains(described.Version, "\n") {
		t.Errorf("described as %+v, %v", described, err)
	}
	c, err := system.Cluster(t.Context(), comparison.ThreeNodes)
	require.NoError(t, err)
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if left, err := filepath.Glob(filepath.Join(c.(*Measured).Dir, "*")); err != nil || len(left) > 0 {
			t.Errorf("left behind: %v, %v", left, err)
		}
		for _, g := range c.(*Measured).cgroups {
			if err := g.remove(); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a cgroup was left behind: %v", err)
			}
		}
	}()
	exerciseCluster(t, c)
	startAndUseSingle(t, system, comparison.TLSAlone)
	secured := startAndUseSingle(t, system, comparison.Secured)
	admin, err := client.Open(t.Context(), client.Options{Servers: secured.Addrs()})
	require.NoError(t, err)
	defer admin.Close()
	all := kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	answer, err := all.RequestWith(t.Context(), admin)
	require.NoError(t, err)
	acls := 0
	for _, r := range answer.Resources {
		acls += len(r.ACLs)
	}
	if acls != 1000 {
		t.Errorf("%d ACLs", acls)
	}
}

// startAndUseSingle starts a single node, and makes a topic there as a load does.
func startAndUseSingle(t *testing.T, system comparison.System, security comparison.Security) *single {
	t.Helper()
	node, err := system.Node(t.Context(), security)
	require.NoError(t, err)
	t.Cleanup(func() { node.Close() })
	o, err := client.ReadCommandConfig(node.CommandConfig())
	if err != nil || o.TLS == nil || (o.SASL != nil) != (security == comparison.Secured) {
		t.Fatalf("%s: %+v, %v", security, o, err)
	}
	o.Servers = node.Bootstrap()
	c, err := client.Open(t.Context(), o)
	require.NoError(t, err)
	defer c.Close()
	if _, err := c.CreateTopic(t.Context(), 1, 1, nil, comparison.SecuredTopics+"-1"); err != nil {
		t.Error(err)
	}
	return node.(*single)
}

// exerciseCluster calls every method that a comparison uses.
func exerciseCluster(t *testing.T, c comparison.Cluster) {
	t.Helper()
	took, err := c.Start(t.Context())
	if err != nil || took <= 0 {
		t.Fatalf("start: %s, %v", took, err)
	}
	if addrs := c.Bootstrap(); len(slices.Compact(addrs)) != 3 {
		t.Errorf("addresses %q", addrs)
	}
	before, err := c.Usage()
	if err != nil || before.ResidentBytes < 1<<20 {
		t.Errorf("usage %+v, %v", before, err)
	}
	for _, there := range []bool{true, false} {
		if c.(*Measured).hasFilesOf(startTopic) != there {
			t.Errorf("the topic has files: %t", !there)
		}
		require.NoError(t, c.DeleteTopic(t.Context(), startTopic))
	}
	if err := c.DropCaches(t.Context()); err != nil {
		t.Error(err)
	}
	if err := c.LimitDisk(0); err != nil {
		t.Log("this machine gives no cgroup:", err)
	} else if err := c.LimitDisk(3000); err != nil {
		t.Error(err)
	}
	probing, stop := context.WithTimeout(t.Context(), 10*probeRest)
	defer stop()
	if syncs, err := c.ProbeDisk(probing); err != nil || len(syncs) == 0 {
		t.Errorf("the probe: %v, %v", syncs, err)
	}
	byDefault := func(ctx context.Context) (time.Duration, error) { return c.LoseLeader(ctx, comparison.KilledProcess) }
	for _, lose := range []func(context.Context) (time.Duration, error){c.(*Measured).KillLeader, byDefault} {
		gap, err := lose(t.Context())
		if err != nil || gap <= 0 {
			t.Fatalf("loss of a leader: %s, %v", gap, err)
		}
		if after, err := c.Usage(); err != nil || after.ResidentBytes < 1<<20 {
			t.Errorf("usage %+v, %v", after, err) // all run again
		}
	}
}

func TestNoServer(t *testing.T) {
	for _, program := range []string{"/nowhere/chronik-server", "false"} {
		if _, err := (Chronik{Server: program}).Describe(t.Context()); err == nil {
			t.Errorf("%s was described", program)
		}
	}
}

func TestRunningProcessesAreMetered(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("/proc is Linux's")
	}
	n := Of(&cluster.Cluster{Dir: t.TempDir()})
	defer n.Close()
	n.AddProgram("", nil, "true") // is never started
	running := n.AddProgram("", nil, "sleep", "1000")
	require.NoError(t, running.Start())
	if u, err := n.Usage(); err != nil || u.ResidentBytes == 0 || len(u.NodeCPU) != 2 || u.CPU != u.NodeCPU[1] || u.Compiled != 0 {
		t.Errorf("%+v, %v", u, err)
	}
	require.NoError(t, running.Process().Signal(syscall.SIGKILL))
	require.NoError(t, retry.Every(time.Millisecond).Until(t.Context(), func() bool { return !running.Process().Running() }))
	if _, err := n.Usage(); err == nil {
		t.Error("a process that is not there was metered")
	}
}
