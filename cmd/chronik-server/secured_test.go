package main

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/pavlo-v-chernykh/keystore-go/v4"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// canary is in every secret of testdata/files.
const canary = "canary"

// writeSecrets writes the keystores and credentials that the secured configurations in testdata/files refer to.
func writeSecrets(t *testing.T, dir string) {
	t.Helper()
	const password = "store-" + canary
	// The keystore has an ECDSA key for CN=kafka at localhost, its certificate, and the CA's. Both are valid from 1999 to 2200.
	source := certificate.Source{File: "testdata/kafka.keystore.p12", StorePassword: password}
	own, err := certificate.Identity{Chain: source, Key: source}.Load()
	require.NoError(t, err)
	keys, err := os.ReadFile(source.File)
	require.NoError(t, err)
	certtest.Write(t, dir, "kafka.keystore.p12", string(keys))

	store, trust := keystore.New(), new(bytes.Buffer)
	require.NoError(t, store.SetTrustedCertificateEntry("root", keystore.TrustedCertificateEntry{
		Certificate: keystore.Certificate{Type: "X.509", Content: own.Certificate[1]},
	}))
	require.NoError(t, store.Store(trust, []byte(password)))
	certtest.Write(t, dir, "kafka.truststore.jks", trust.String())

	published, err := json.Marshal(jose.JSONWebKeySet{
		Keys: []jose.JSONWebKey{{Key: own.PrivateKey.(*ecdsa.PrivateKey).Public(), KeyID: "1"}},
	})
	require.NoError(t, err)
	certtest.Write(t, dir, "keys.json", string(published))

	users, err := os.ReadFile("testdata/files/kafka_server_jaas.conf")
	require.NoError(t, err)
	certtest.Write(t, dir, "kafka_server_jaas.conf", string(users))
}

// A node is ready only when the voters have met, and is refused if its port has no protection.
func TestKafkasFilesWithSASLBetweenBrokersFormACluster(t *testing.T) {
	text, err := os.ReadFile("testdata/files/sasl-ssl.properties")
	require.NoError(t, err)
	dir, port := t.TempDir(), freePorts(t, 3)
	writeSecrets(t, dir)
	t.Chdir(dir)
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var nodes sync.WaitGroup
	var ready atomic.Int32
	for id := 1; id <= 2; id++ {
		file := certtest.Write(t, dir, fmt.Sprint("node", id), string(text),
			fmt.Sprintf("node.id=%d\nlog.dirs=data%[1]d\nadmin.addr=none\n", id),
			fmt.Sprintf("listeners=SASL_SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:%d\n", port+id),
			fmt.Sprintf("controller.quorum.voters=1@127.0.0.1:%d,2@127.0.0.1:%d\n", port+1, port+2))
		log := &startLog{ready: func() {
			if ready.Add(1) == 2 {
				stop()
			}
		}}
		nodes.Go(func() {
			defer stop()
			code := run(ctx, []string{"--log-format", "json", "--log-level", "debug", "--config", file}, log, log,
				process{build: brokerOn(brokertest.CachedDisk())})
			if code != exitOK || log.node != id || strings.Contains(log.String(), canary) {
				t.Errorf("node %d: exit code %d:\n%s", id, code, log)
			}
		})
	}
	nodes.Wait()
}

func TestDescribePrintsNoSecret(t *testing.T) {
	t.Setenv("CHRONIK_SSL_KEY_PASSWORD", canary)
	for _, args := range [][]string{{}, {"ssl.key.password"}, {"ssl.key.password=" + canary}, {"ssl.key.pasword=" + canary}} {
		var out bytes.Buffer
		run(t.Context(), append([]string{"config", "describe"}, args...), &out, &out, process{})
		if told := out.String(); strings.Contains(told, canary) || !strings.Contains(told, "ssl.key.password") {
			t.Errorf("%q: %s", args, told)
		}
	}
}
