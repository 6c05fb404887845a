package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/plan"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// The directory tls has the files of a Kubernetes TLS Secret, with a certificate for localhost.
func TestConfigCheck(t *testing.T) {
	t.Chdir(t.TempDir())
	f := func(ok bool, want, line string) {
		t.Helper()
		var out bytes.Buffer
		code := run(t.Context(), strings.Fields(line), &out, &out, process{})
		if (code == exitOK) != ok || !strings.Contains(out.String(), want) {
			t.Fatalf("exit code %d, and %q is wanted in:\n%s", code, want, &out)
		}
	}
	f(true, "", "init")
	rest, err := os.ReadFile("secure/node1/keystore.pem")
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string][]byte)
	for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
		name := map[bool]string{true: "tls.crt", false: "tls.key"}[block.Type == "CERTIFICATE"]
		files[name] = append(files[name], pem.EncodeToMemory(block)...)
	}
	os.Mkdir("tls", 0o700)
	for name, text := range files {
		os.WriteFile(filepath.Join("tls", name), text, 0o600)
	}
	const (
		listener = "config check -o listeners=SSL://localhost:9092 -o ssl.keystore.location="
		cluster  = "config check --node-id 1 -o cluster.ssl.certificate.file=tls/tls.crt -o cluster.ssl.key.file=tls/tls.key " +
			"-o cluster.ssl.ca.file=secure/node1/nodes-ca.pem -o controller.quorum.voters=2@localhost:2,1@"
	)
	f(true, "valid", "config check --config secure/node1/server.properties")
	f(false, "num.partitions", "config check -o num.partitions=abc")
	f(true, "valid", "config check --node-id 1 raft-cluster --peers 2@localhost:9193,3@localhost:9194")
	f(false, "cluster.secret", "config check --node-id 1 raft-cluster --peers 2@localhost:9193,3@localhost:9194 "+
		"-o authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer -o super.users=User:ANONYMOUS")
	f(false, "num.partitions", "config check -o num.partitons=3")
	f(true, "valid", listener+"tls -o admin.ssl.keystore.location=tls")
	f(false, "tls.crt", listener+"secure")
	f(true, "valid", cluster+"localhost:1")
	f(false, "has to be for this node's host", cluster+"other.example:1")

	// The voters of Kafka's dynamic quorum are in the adopted directory, not in the settings.
	const dynamic = "config check --node-id 1 --log-dirs adopted -o controller.quorum.bootstrap.servers=localhost:2"
	f(false, "name all nodes", dynamic)
	encoded, err := inventory.Encode(plan.Plan{Voters: []model.NodeID{1, 2}, KafkaVoters: "1@localhost:1,2@localhost:2"})
	if err := errors.Join(err, inventory.PlanFile.Write(vfs.OS(), "adopted", encoded)); err != nil {
		t.Fatal(err)
	}
	f(true, "valid", dynamic)
}
