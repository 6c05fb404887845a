package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// Patterns of files, below a bucket's directory.
const (
	markerFiles = "*/cluster"
	pointFiles  = "*/points/*"
	dataFiles   = "*/logs/*/0/*.data"
	rootFiles   = "*/logs/*/0/*.root"
)

// inDoubt matches what a node of this build logs when it stops evicting and sweeping.
const inDoubt = `The object store is in doubt`

// builds has the chronik-server of a release with tiered storage, and that of this build.
type builds struct {
	from     release
	old, now string
}

// site is a cluster that lasts for one check, with a bucket in a directory. All its topics are tiered.
type site struct {
	*cluster.Cluster
	c *harness.Check
	// bucket and flags apply from a node's next start on.
	bucket string
	flags  []string
	// operator is the build whose chronik command is used: that of the node that was started last.
	operator string
}

// newSite gives nodes that have not started an empty bucket. The caller closes the site.
func newSite(c *harness.Check, nodes *cluster.Cluster) *site {
	s := &site{Cluster: nodes, c: c, bucket: filepath.Join(nodes.Dir, "bucket")}
	c.NoError(os.Mkdir(s.bucket, 0o700))
	return s
}

// singleSite is newSite with one node.
func singleSite(c *harness.Check) *site {
	node, err := cluster.OneChronik(c.Options.Server)
	c.NoError(err)
	return newSite(c, node)
}

func (s *site) close() { s.c.NoError(s.Close(s.c.Options.Keep)) }

func (s *site) url() string { return "file://" + s.bucket }

// fastSweep has unused objects deleted within seconds.
func fastSweep() []string {
	return []string{"-o", "remote.restore.retention.ms=0", "-o", "remote.sweep.interval.ms=1000", "-o", "delete.topic.grace.ms=0"}
}

// runs starts or restarts nodes with a build, and waits until they serve.
func (s *site) runs(server string, ids ...int) {
	s.operator = server
	for _, id := range ids {
		n := s.Node(id)
		if n.Running() {
			s.c.StopNodes(n)
		}
		n.Use(server)
		n.Configure(slices.Concat(bucketFlags(s.url()), []string{"-o", "log.remote.storage.enable=true"}, s.flags)...)
		s.c.NoError(n.Start())
	}
	for _, id := range ids {
		s.c.NoError(s.Node(id).AwaitReady(s.c.Ctx))
	}
}

func (s *site) stop() { s.c.StopNodes(s.Running()...) }

// line returns a chronik command line. words is split at spaces.
func (s *site) line(words string, more ...string) command.Line {
	return harness.ChronikLine(s.operator, s.Running()[0].Addr, append(strings.Fields(words), more...)...)
}

func (s *site) do(words string, more ...string) string { return s.c.Exec(s.line(words, more...)) }

// await repeats a command until it succeeds, and its output matches a pattern.
func (s *site) await(words, pattern string) {
	s.c.Within(2*harness.PropagationTimeout, 200*time.Millisecond, func() error {
		out := s.c.AnyCode(s.line(words))
		return harness.ErrorUnless(out.Code == 0 && regexp.MustCompile(pattern).MatchString(out.Stdout), "%s: want %s: %s", words, pattern, out.All())
	})
}

// write produces one record, whose key and value are the offset that it is to get, and waits until it is copied.
func (s *site) write(topic string, offset int) {
	line := s.line("topic produce --json", topic)
	line.Stdin = fmt.Sprintf(`{"key": "%d", "value": "%[1]d"}`+"\n", offset)
	s.c.Exec(line)
	s.await("topic describe "+topic, fmt.Sprintf(`LOCAL-START.*\n0 +\d+ +%d `, offset+1))
}

// evict is write for the topic orders, and waits until the record has left the disks.
func (s *site) evict(offset int) {
	s.write("orders", offset)
	s.await("topic describe orders", fmt.Sprintf(`LOCAL-START.*\n0 +%d `, offset+1))
}

// has checks that a topic has exactly these values.
func (s *site) has(topic string, values ...string) {
	s.c.Equal(topic, s.do("topic consume -e", topic), checks.Text(values))
}

// files returns the paths of the bucket's files that match a pattern, in ascending order.
func (s *site) files(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(s.bucket, pattern))
	s.c.NoError(err)
	return paths
}

func (s *site) remove(paths ...string) {
	s.c.Equal("there are files to remove", len(paths) > 0, true)
	for _, path := range paths {
		s.c.NoError(os.Remove(path))
	}
}

// awaitPoint waits for a restore point that has all changes so far. The first new point may have been begun before.
func (s *site) awaitPoint() {
	newest := func() string { return slices.Max(append(s.files(pointFiles), "")) }
	for range 2 {
		before := newest()
		s.do("topic create -p 1 -r 1", harness.NewRunID())
		s.c.Await(func() error { return harness.ErrorUnless(newest() > before, "no restore point after %s", before) })
	}
}

// sweepsOrders deletes the topic orders, and waits until the data objects have left the bucket. No other topic may have any.
func (s *site) sweepsOrders() {
	paths := s.files(dataFiles)
	s.c.Equal("there are data objects", len(paths) > 0, true)
	s.do("topic delete --yes orders")
	s.c.Await(func() error {
		return harness.ErrorUnless(!slices.ContainsFunc(paths, install.Exists), "not all are swept of %v", paths)
	})
}

// takesOver restores the other cluster in the bucket and takes it over, which is refused while its last point is recent.
func (s *site) takesOver() {
	var out command.Output
	s.c.Await(func() error {
		out = s.c.AnyCode(s.line("cluster restore --take-over --yes --from", s.url()))
		return harness.ErrorUnless(out.Code == 0 || !strings.Contains(out.All(), "may still run"), "%s", out.All())
	})
	s.c.Equal("exit code", out.Code, 0)
}

func (s *site) neverDoubted() {
	for _, n := range s.Nodes {
		s.c.Lacks(s.c.ReadLog(n), inDoubt)
	}
}
