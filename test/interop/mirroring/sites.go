package mirroring

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
)

// twoSites is a Kafka cluster, and the chronik cluster that mirrors it.
type twoSites struct{ sites.Pair }

// start starts so many nodes of a release of Kafka, and three of chronik.
func (m *twoSites) start(c *harness.Check, r sites.Release, size int) {
	var err error
	m.Programs, err = cluster.Bare()
	c.NoError(err)
	m.CloseLater(m.Programs)
	m.StartKafka(c, r, size)
	key := rand.Text()
	nodes, err := harness.StartCluster(c.Ctx, c.Options, func(int) []string {
		return []string{"-o", harness.NoRebalanceDelay, "-o", "mirror.secret.key=" + key, "-o", "allow.everyone.if.no.acl.found=true",
			"-o", "authorizer.class.name=" + harness.StandardAuthorizer, "-o", harness.ClusterSecret}
	})
	c.NoError(err)
	m.CloseLater(nodes)
	m.Chronik = &sites.Site{Cluster: nodes}
	m.Connect(c, m.Chronik)
}

// mirrorLine returns a command of chronik mirror. The words have no quotes.
func (m *twoSites) mirrorLine(c *harness.Check, words string, more ...string) command.Line {
	args := slices.Concat([]string{filepath.Join(filepath.Dir(c.ServerPath()), "chronik"), "mirror"}, strings.Fields(words), more)
	return command.Line{Name: "chronik " + strings.Join(args[1:], " "), Args: args, Env: m.environment(),
		Limit: 2 * harness.SettleTimeout}
}

// environment points the command line at the chronik cluster, and away from the profiles of whoever runs the test.
func (m *twoSites) environment() []string {
	return []string{"CHRONIK_BROKERS=" + m.Chronik.Bootstrap(), "CHRONIK_PROFILES_FILE=" + filepath.Join(m.Programs.Dir, "profiles.yaml")}
}

// mirror runs a command of chronik mirror, which must succeed.
func (m *twoSites) mirror(c *harness.Check, words string, more ...string) string {
	return c.Exec(m.mirrorLine(c, words, more...))
}

// The login with which mirrors read a source.
const mirrorUser, mirrorPassword = "mover", "secret-of-the-mover"

// addMirrorUser creates the user, and returns the path of its client file.
func addMirrorUser(k *sites.Kafka, c *harness.Check, dir string) string {
	altered, err := k.Admin.AlterUserSCRAMs(c.Ctx, nil,
		[]kadm.UpsertSCRAM{{User: mirrorUser, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: mirrorPassword}})
	c.NoError(err)
	c.NoError(altered.Error())
	// The broker that describes a user has its credentials too.
	c.Eventually(func() error {
		described, err := k.Admin.DescribeUserSCRAMs(c.Ctx, mirrorUser)
		return harness.ErrorUnless(len(described[mirrorUser].CredInfos) == 1, "user %s: %v, %v", mirrorUser, described, err)
	})
	return c.WriteSettings(filepath.Join(dir, "kafka.properties"), []string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512",
		fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;",
			mirrorUser, mirrorPassword)})
}
