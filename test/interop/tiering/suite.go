package tiering

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/open"
	"github.com/chronik/chronik/internal/platform/objstore/storetest"
	"github.com/chronik/chronik/internal/testkit/minio"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// Run starts each object store, checks its contract and the messages about wrong settings, and then tiers a topic
// of three nodes into it.
func Run(s *harness.Suite) {
	var dir string
	var box *harness.Toolbox
	if !s.Check("Kafka's tools start", func(c *harness.Check) {
		var err error
		dir, err = os.MkdirTemp("", "chronik-stores-")
		c.NoError(err)
		box = harness.StartToolbox(c, dir)
	}) {
		return
	}
	if !s.Options.Keep {
		defer os.RemoveAll(dir)
	}
	defer box.Kill()
	tiersInto(s, "minio", dir, box, (*objectStore).startMinIO, (*objectStore).refusesAsMinIO)
	tiersInto(s, "garage", dir, box, (*objectStore).startGarage, (*objectStore).refusesAsGarage)
	tiersInto(s, "azurite", dir, box, (*objectStore).startAzurite, (*objectStore).refusesAsAzurite)
}

func tiersInto(s *harness.Suite, name, dir string, box *harness.Toolbox, start, refuses func(*objectStore, *harness.Check)) {
	s = s.Clone()
	s.Name += "-" + name
	server := &objectStore{dir: filepath.Join(dir, name)}
	defer func() {
		if server.process != nil {
			s.Check("the store has run to the end", func(c *harness.Check) { c.NoError(server.process.Kill()) })
		}
	}()
	var store objstore.Store
	if !s.Check("the store starts", func(c *harness.Check) {
		c.NoError(os.Mkdir(server.dir, 0o700))
		start(server, c)
		c.NoError(minio.Await(c.Ctx, server.config))
		var err error
		store, err = open.Open(server.config)
		c.NoError(err)
	}) {
		return
	}
	many := 40
	if s.Options.Long || name == "garage" { // the others take long to fill two pages of a listing
		many = objstore.PageKeys + 1
	}
	s.Check("the contract of a store", func(c *harness.Check) { c.NoError(storetest.Check(c.Ctx, store, many)) })
	s.Check("wrong settings are reported in one sentence", func(c *harness.Check) { refuses(server, c) })
	flags := asFlags(append(minio.Settings(server.config), "remote.storage.object.bytes=500000", "log.retention.check.interval.ms=100",
		"remote.log.copy.interval.ms=500", "remote.storage.lag.max.ms=1000", "remote.restore.retention.ms=0", "remote.sweep.interval.ms=500",
		"offsets.topic.num.partitions=1"))
	topic := tieredTopic{box: box, store: store, url: server.config.URL, flags: func(int) []string { return flags }}
	s.OnOwnNodes(topic.flags, func(o *harness.OwnCluster) {
		topic.OwnCluster = o
		topic.run()
	})
}

func asFlags(settings []string) (flags []string) {
	for _, setting := range settings {
		flags = append(flags, "-o", setting)
	}
	return flags
}

// server returns a command line of chronik-server with the store's settings, and others that override them.
func (s *objectStore) server(c *harness.Check, words string, settings ...string) command.Line {
	all := minio.Settings(s.config)
	for _, setting := range settings {
		name, _, _ := strings.Cut(setting, "=")
		all = slices.DeleteFunc(all, func(old string) bool { return strings.HasPrefix(old, "remote.storage."+name+"=") })
		all = append(all, "remote.storage."+setting)
	}
	return command.Line{Args: slices.Concat([]string{c.Options.Server}, strings.Fields(words), asFlags(all),
		[]string{"--data-dir", filepath.Join(s.dir, "refused"), "-o", "listeners=PLAINTEXT://127.0.0.1:0", "--admin-addr", "none"})}
}

func (s *objectStore) accepts(c *harness.Check, settings ...string) {
	out := c.AnyCode(s.server(c, "config check", settings...))
	c.Matches(out.Stdout, `^The settings are valid\.$`)
	c.Lacks(out.Stderr, "object store")
}

// refuses expects the same sentence from a node that starts and from its check.
func (s *objectStore) refuses(c *harness.Check, sentence string, settings ...string) {
	for _, command := range []string{"config check", ""} {
		out := c.Fails(s.server(c, command, settings...))
		c.Matches(out, `^chronik-server: .*the object store \S+ cannot be used: `+sentence)
		c.Lacks(out, minio.SecretKey, wrongSecret)
	}
}

const wrongSecret = "d3JvbmdzZWNyZXQ="

// credentials returns the setting for a file with other credentials.
func (s *objectStore) credentials(c *harness.Check, content string) string {
	return "credentials.file=" + c.WriteFile(filepath.Join(s.dir, "other-credentials"), content)
}

func (s *objectStore) keys(c *harness.Check, accessKey string) string {
	return s.credentials(c, fmt.Sprintf("[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n", accessKey, wrongSecret))
}

func (s *objectStore) refusesAsMinIO(c *harness.Check) {
	s.accepts(c, "encryption=aws:kms", "encryption.key.id=test")
	s.refuses(c, "the bucket other does not exist; create it", "url=s3://other")
	s.refuses(c, "the store does not know the access key; correct the profile default in ", s.keys(c, "nobody"))
	s.refuses(c, "the secret key is wrong; correct the profile default in ", s.keys(c, minio.AccessKey))
	s.refuses(c, "the certificate of .* is signed by an unknown CA; .* remote.storage.ca.file$", "ca.file=")
	s.refuses(c, "the server speaks TLS; write https://", "endpoint="+strings.Replace(s.config.Endpoint, "https", "http", 1))
	s.refuses(c, "the store cannot encrypt as it is asked to", "encryption=aws:kms", "encryption.key.id=other")

	// MinIO keeps a small object together with its metadata, and as it was sent unless it is encrypted.
	store, err := open.Open(s.config)
	c.NoError(err)
	c.NoError(store.Put(c.Ctx, "encrypted", []byte("plain text")))
	stored := c.ReadFile(filepath.Join(s.dir, "data", "chronik", "test", "encrypted", "xl.meta"))
	c.Equal("the text is on MinIO's disk", strings.Contains(stored, "plain text"), false)
	c.NoError(store.Delete(c.Ctx, []string{"encrypted"}))
}

func (s *objectStore) refusesAsGarage(c *harness.Check) {
	s.refuses(c, "the bucket other does not exist; create it", "url=s3://other")
	s.refuses(c, "access is denied .*; correct the profile default in ", s.keys(c, "GK"+strings.Repeat("0", 24)))
	s.refuses(c, "the bucket is in another region.*remote.storage.region", "region=eu-west-1")
	s.refuses(c, `\S+ does not speak TLS; write http://`, "endpoint="+strings.Replace(s.config.Endpoint, "http", "https", 1))
}

func (s *objectStore) refusesAsAzurite(c *harness.Check) {
	s.accepts(c, s.credentials(c, "SharedAccessSignature="+azureSignature("rwdl")))
	s.refuses(c, "access is denied .*; correct the connection string in ", s.credentials(c, "SharedAccessSignature="+azureSignature("rl")))
	s.refuses(c, "access is denied .*; correct the connection string in ", s.credentials(c, "AccountName="+azureAccount+";AccountKey="+wrongSecret))
	s.refuses(c, "the container other does not exist; create it", "url=azblob://other")
}
