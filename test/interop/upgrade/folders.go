package upgrade

import (
	"os"
	"path/filepath"
	"regexp"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/test/interop/harness"
)

// checkBuckets has the two builds use each other's buckets, on clusters of their own.
func (b builds) checkBuckets(s *harness.Suite) {
	s.Check("an old bucket is restored without its manifests, and the take-over stops the old node", b.takesOver)
	if b.from.trustsBucket {
		s.Check("a cluster that the old release has restored is upgraded, and moves its bucket", b.movesRestored)
		s.Check("a cluster that the old release has restored moves its bucket as it is upgraded", b.movesRestoredAtOnce)
	}
	s.Check("the old release reads and restores what this build has repaired", b.rollsBackRepairs)
	s.Check("a new controller sweeps among old nodes, and elects an old one uncleanly", b.electsOld)
	s.Check("an old controller sweeps with a new node, and elects it uncleanly", b.electsNew)
}

// writesOrders has the old release put three records of the topic orders into one object each, and stop.
func (b builds) writesOrders(s *site) {
	s.runs(b.old, 1)
	s.do("topic create orders -p 1 -c local.retention.ms=1")
	for offset := range 3 {
		s.evict(offset)
	}
	s.awaitPoint()
	s.stop()
}

func (b builds) takesOver(c *harness.Check) {
	lost, next := singleSite(c), singleSite(c)
	defer lost.close()
	defer next.close()
	b.writesOrders(lost)
	lost.remove(lost.files(rootFiles)...)
	next.bucket = lost.bucket
	next.runs(b.now, 1)
	next.takesOver()
	next.has("orders", "0", "1", "2")

	lost.flags = fastSweep()
	lost.runs(b.old, 1)
	lost.do("topic delete orders --yes")
	refusal := regexp.MustCompile(inDoubt)
	if b.from.trustsBucket {
		refusal = regexp.MustCompile(`The sweep is not complete.*does not have this cluster's id`)
	}
	c.Await(func() error {
		return harness.ErrorUnless(refusal.MatchString(c.ReadLog(lost.Node(1))), "the old node is not fenced")
	})
	next.evict(3)
	next.do("cluster verify --read-all")
	next.neverDoubted()
}

func (b builds) movesRestored(c *harness.Check) {
	lost, s := singleSite(c), singleSite(c)
	defer lost.close()
	defer s.close()
	b.writesOrders(lost)
	s.bucket = lost.bucket
	s.runs(b.old, 1)
	s.operator = b.now
	c.Matches(c.Fails(s.line("cluster restore --keep-expired --from", s.url())), `earlier release`)
	c.Matches(c.Fails(s.line("cluster restore --without-topic orders --from", s.url())), `earlier release`)
	s.takesOver()
	s.evict(3)

	s.runs(b.now, 1) // the old cluster's points have not expired, so the sweep has nothing to delete in its folder
	c.Await(func() error {
		return harness.ErrorUnless(len(s.files("*/owner/"+tierpolicy.FenceName("*"))) > 0, "the old cluster's folder has no fence")
	})
	s.evict(4)
	s.movesBucket(b.now)
	s.do("cluster store accept --yes")
	s.has("orders", "0", "1", "2", "3", "4")
	s.flags = fastSweep()
	s.runs(b.old, 1)
	s.has("orders", "0", "1", "2", "3", "4")
	s.runs(b.now, 1)
	s.do("cluster restore --delete-old-points --yes --from", s.url())
	s.sweepsOrders()
	s.neverDoubted()
}

func (b builds) movesRestoredAtOnce(c *harness.Check) {
	lost, s := singleSite(c), singleSite(c)
	defer lost.close()
	defer s.close()
	b.writesOrders(lost)
	s.bucket = lost.bucket
	s.runs(b.old, 1)
	s.takesOver()
	s.evict(3)

	s.movesBucket(b.now)
	refusal, remedy := c.Fails(s.line("cluster store accept --yes")), "run `chronik (cluster restore [^`]*--take-over)`"
	c.Matches(refusal, remedy)
	s.do(regexp.MustCompile(remedy).FindStringSubmatch(refusal)[1], "--yes")
	s.do("cluster store accept --yes")
	s.has("orders", "0", "1", "2", "3")
	s.flags = fastSweep()
	s.runs(b.now, 1)
	s.do("cluster restore --delete-old-points --yes --from", s.url())
	s.sweepsOrders()
	s.neverDoubted()
}

// movesBucket stops the site's only node, renames the bucket, and starts the node with a build.
func (s *site) movesBucket(server string) {
	s.stop()
	s.c.NoError(os.Rename(s.bucket, s.bucket+"-moved"))
	s.bucket += "-moved"
	s.runs(server, 1)
}

func (b builds) rollsBackRepairs(c *harness.Check) {
	s, next := singleSite(c), singleSite(c)
	defer s.close()
	defer next.close()
	b.writesOrders(s)
	s.remove(append(s.files(rootFiles), s.files(dataFiles)[1])...)
	// Ending a conflict with a clone makes the cluster skip generations.
	owner := filepath.Join(filepath.Dir(s.files(markerFiles)[0]), "owner")
	c.NoError(os.MkdirAll(owner, 0o700))
	c.WriteFile(filepath.Join(owner, tierpolicy.ConflictName(1)), "\n")
	s.runs(b.now, 1)
	s.do("cluster store accept --allow-loss --yes")
	s.await("cluster verify orders --accept-loss --yes", "")
	s.evict(3)
	s.awaitPoint()
	s.stop()

	next.runs(b.old, 1)
	next.do("cluster restore --from", s.url())
	next.has("orders", "0", "2", "3")

	if b.from.trustsBucket { // an unfinished restore and an unfinished refill leave these files, which it does not know
		c.WriteFile(filepath.Join(s.Node(1).DataDir, ".restore"), "{}")
		c.WriteFile(filepath.Join(s.Node(1).DataDir, "orders-0", "holes-checkpoint"), "")
	}
	s.flags = fastSweep()
	s.runs(b.old, 1)
	s.evict(4)
	s.has("orders", "0", "2", "3", "4")
	s.do("cluster verify orders --read-all")
	s.sweepsOrders()
}
