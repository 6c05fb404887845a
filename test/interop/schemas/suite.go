package schemas

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/certs"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// registryCluster is three nodes that serve the Schema Registry, with its clients.
type registryCluster struct {
	*harness.OwnCluster
	urls     []string // by node id - 1
	clients  map[string]*clientproc.Process
	registry *sr.Client
	kafka    *kgo.Client
}

// Run has the Python, JavaScript, Java and Go clients call the registry, read each other's records, and register while
// its leader is killed. At last the nodes get TLS, passwords and ACLs.
func Run(s *harness.Suite) {
	r := &registryCluster{clients: map[string]*clientproc.Process{}}
	if !s.Check("ports for HTTP", func(c *harness.Check) {
		for range cluster.Size {
			r.urls = append(r.urls, "http://"+c.FreeAddress("127.0.0.1"))
		}
	}) {
		return
	}
	s.OnOwnNodes(r.flags, func(own *harness.OwnCluster) {
		r.OwnCluster = own
		defer r.close()
		if !r.Check("clients start", r.connects) || !r.Check("franz-go registers all formats, with nested references", r.registersShop) {
			return
		}
		r.Check("franz-go: reads by id, GUID and version", r.readsShop)
		r.Check("franz-go: evolves, imports into a context, and deletes", r.administers)
		for _, client := range []string{python, javaScript, java} {
			var names []string
			r.Check(client+" starts", func(c *harness.Check) { names = strings.Split(r.must(c, client, "checks"), "\t") })
			for _, name := range names {
				r.Check(client+": "+name, func(c *harness.Check) { r.must(c, client, "check", name) })
			}
		}
		r.exchangeRecords()
		r.exchangeNested()
		r.Check("the leader is killed twice: no id is given twice, and none is lost", r.failsOver)
		r.Check("Python logs in with a password over TLS, and has its topic's rights", r.logsIn)
	})
}

func (r *registryCluster) flags(id int) []string {
	return []string{"--http-addr", strings.TrimPrefix(r.urls[id-1], "http://")}
}

func (r *registryCluster) connects(c *harness.Check) {
	r.startClients(c)
	var err error
	r.kafka, err = kgo.NewClient(kgo.SeedBrokers(r.Addrs()...))
	c.NoError(err)
	r.registry, err = newRegistryClient(r.urls...)
	c.NoError(err)
}

func (r *registryCluster) close() {
	for _, process := range r.clients {
		process.Kill()
	}
	if r.kafka != nil {
		r.kafka.Close()
	}
}

func (r *registryCluster) logsIn(c *harness.Check) {
	admin := kadm.NewClient(r.kafka)
	altered, err := admin.AlterUserSCRAMs(c.Ctx, nil,
		[]kadm.UpsertSCRAM{{User: "ann", Password: "secret", Mechanism: kadm.ScramSha512, Iterations: 4096}})
	c.NoError(err)
	c.NoError(altered.Error())

	certs.MakeCA(c, r.Dir, "ca")
	certs.MakeCertificate(c, r.Dir, "ca", "node")
	key, certificate := certs.CertificateFiles(r.Dir, "ca", "node")
	keystore := c.WriteFile(filepath.Join(r.Dir, "node.pem"), c.ReadFile(key)+c.ReadFile(certificate))
	c.StopNodes(r.Running()...)
	c.NoError(r.SecureBy("SASL_SSL", keystore))
	for _, n := range r.Nodes {
		n.Configure(append(r.flags(n.ID), "-o", "http.ssl.keystore.location="+keystore, "-o", "sasl.enabled.mechanisms=SCRAM-SHA-512",
			"-o", "authorizer.class.name="+harness.StandardAuthorizer, "-o", "super.users=User:ANONYMOUS", "-o", harness.ClusterSecret)...)
	}
	c.NoError(r.Start(c.Ctx, r.IDs()...))
	r.AwaitFullISR(c, harness.SchemasTopic)
	c.Exec(harness.ChronikLine(c.ServerPath(), r.Bootstrap(), "acl", "create", "--principal", "ann", "--operation", "write",
		"--topic", "hers"))

	for _, url := range r.urls {
		register := func(user, subject string) error {
			_, err := r.ask(python, "login", strings.Replace(url, "http://127.0.0.1", "https://localhost", 1),
				filepath.Join(r.Dir, "ca.crt"), user, subject)
			return err
		}
		c.Eventually(func() error { return register("ann:secret", "hers-value") })
		c.Matches(fmt.Sprint(register("ann:secret", "his-value")), `HTTP status code 403`)
		c.Matches(fmt.Sprint(register("ann:wrong", "hers-value")), `HTTP status code 401`)
		c.Matches(fmt.Sprint(register("", "hers-value")), `HTTP status code 401`)
	}
}
