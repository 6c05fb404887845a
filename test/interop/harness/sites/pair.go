package sites

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// Pair is a Kafka cluster and a chronik cluster, with the processes and clients that a sequence of steps starts. A field
// is nil until a step sets it.
type Pair struct {
	*harness.Suite
	Kafka    *Kafka
	Chronik  *Site
	Programs *cluster.Cluster // all other processes

	clusters []*cluster.Cluster
	CleanUps []func()
}

// Step is a check that the later ones build on.
type Step struct {
	Name string
	Run  func(*harness.Check)
}

// RunSteps runs steps until one fails. If all pass, it checks that chronik stops cleanly. In either case it then closes
// everything that the steps have started.
func (m *Pair) RunSteps(steps []Step) {
	defer func() {
		for _, cleanUp := range slices.Backward(m.CleanUps) {
			cleanUp()
		}
	}()
	m.Explain = func() (err error) {
		for _, c := range m.clusters {
			err = errors.Join(err, c.UnexpectedExits())
		}
		return err
	}
	for _, step := range steps {
		if !m.Check(step.Name, step.Run) {
			return
		}
	}
	if m.Chronik != nil {
		m.StopsCleanly(m.Chronik.Cluster)
	}
}

// AddCleanUp registers a function to call after the last step. The functions are called in reverse order.
func (m *Pair) AddCleanUp(f func()) { m.CleanUps = append(m.CleanUps, f) }

// CloseLater closes a cluster after the last step. Until then, a failed check reports the cluster's unexpected exits.
func (m *Pair) CloseLater(c *cluster.Cluster) {
	m.clusters = append(m.clusters, c)
	m.AddCleanUp(func() { c.Close(m.Options.Keep) })
}

// Connect gives a site its clients, once all its nodes serve.
func (m *Pair) Connect(c *harness.Check, s *Site) {
	c.Await(func() error { return harness.AwaitBrokers(c.Ctx, s.Cluster) })
	// Up to this version, Fetch names topics and has no tagged fields.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), 11)
	s.Client = m.NewClient(c, s, kgo.MaxVersions(versions))
	s.Admin = kadm.NewClient(s.Client)
}

// NewClient returns a client that writes to the partitions that records name. It is closed with the sites.
func (m *Pair) NewClient(c *harness.Check, s *Site, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.UnknownTopicRetries(-1)}, more...)...)
	c.NoError(err)
	m.AddCleanUp(client.Close)
	return client
}
