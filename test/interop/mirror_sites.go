package interop

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// sitePair is a Kafka, and the chronik cluster that mirrors it.
type sitePair struct {
	*suiteRun
	kafka    *kafkaSource
	chronik  *site
	programs *cluster.Cluster // all other processes

	clusters []*cluster.Cluster
	cleanUps []func()
}

// siteStep is a check that the later ones build on.
type siteStep struct {
	name string
	take func(*check)
}

// follow takes steps up to the first that fails, and ends all that they have started.
func (m *sitePair) follow(steps []siteStep) {
	defer func() {
		for _, cleanUp := range slices.Backward(m.cleanUps) {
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
		if !m.check(step.name, step.take) {
			return
		}
	}
	if m.chronik != nil {
		m.stopsCleanly(m.chronik.Cluster)
	}
}

// addCleanUp registers a function to call after the last step. The functions are called in reverse order.
func (m *sitePair) addCleanUp(f func()) { m.cleanUps = append(m.cleanUps, f) }

func (m *sitePair) closeLater(c *cluster.Cluster) {
	m.clusters = append(m.clusters, c)
	m.addCleanUp(func() { c.Close(m.options.keep) })
}

// connect gives a site its clients, once all its nodes serve.
func (m *sitePair) connect(c *check, s *site) {
	c.await(func() error { return awaitBrokers(c.Ctx, s.Cluster) })
	// Up to this version, Fetch names topics and has no tagged fields.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), 11)
	s.client = m.newClient(c, s, kgo.MaxVersions(versions))
	s.admin = kadm.NewClient(s.client)
}

// newClient returns a client that writes to the partitions that records name. It is closed with the sites.
func (m *sitePair) newClient(c *check, s *site, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.UnknownTopicRetries(-1)}, more...)...)
	c.NoError(err)
	m.addCleanUp(client.Close)
	return client
}
