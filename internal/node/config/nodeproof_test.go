package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
)

const withSecret = "cluster.secret=0123456789abcdef\n"

// proofOf describes what the cluster port of a file demands.
func proofOf(t *testing.T, file string) string {
	t.Helper()
	c, err := user{file: file}.load(t)
	switch {
	case err != nil:
		return err.Error()
	case len(c.Refusals) > 0:
		return "refused"
	}
	var parts []string
	if s := c.Cluster.Secrets; s != nil {
		for _, secret := range slices.Compact([]Secret{s.Present, s.Previous}) {
			parts = append(parts, string(secret))
		}
		for _, secret := range s.Others {
			parts = append(parts, "or "+string(secret))
		}
	}
	if tls := c.Cluster.TLS; tls != nil && (tls.Stores == nil || !tls.Stores.ShownOnly) {
		parts = append(parts, "certificate")
	}
	if c.Cluster.admitsAnybody() {
		parts = append(parts, "open")
	}
	return strings.Join(parts, ", ")
}

func TestASecuredClusterHasAProofBetweenNodesOrIsRefused(t *testing.T) {
	const (
		supers = authorized + "super.users=User:one;User:two\n"
		open   = "cluster.ssl.required=false\n"
		plain  = "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n"
	)
	speaks := func(clients, brokers, controllers string) string {
		return ofThree + plain + "controller.listener.names=C\ninter.broker.listener.name=IN\n" +
			"listeners=OUT://127.0.0.1:9092,IN://127.0.0.1:9093,C://127.0.0.1:1\n" +
			fmt.Sprintf("listener.security.protocol.map=OUT:%s,IN:%s,C:%s\n", clients, brokers, controllers)
	}
	logsIn := func(listener, options string) string {
		return "listener.name." + listener + ".plain.sasl.jaas.config=" + kafkaSecurity + plainModule + ` required user_app="x" ` + options + ";\n"
	}
	const sasl, none, asOne = "SASL_PLAINTEXT", "PLAINTEXT", `username="one" password="first"`
	scram := "listener.name.in.scram-sha-512.sasl.jaas.config=" + kafkaSecurity + "scram.ScramLoginModule required " + asOne + ";\n"
	stores := saslBetweenNodes(t, certtest.NewAuthority(t, "shop")) + "listener.name.controller.scram-sha-512.sasl.jaas.config=" +
		kafkaSecurity + "scram.ScramLoginModule required " + asOne + ";\n"
	for name, c := range map[string]struct{ file, want string }{
		"no security":                   {speaks(none, none, none), "open"},
		"only ACLs":                     {speaks(none, none, none) + supers, "refused"},
		"only logins of clients":        {speaks(sasl, none, none) + logsIn("out", ""), "refused"},
		"meant to be open":              {speaks(sasl, none, none) + logsIn("out", "") + open, "open"},
		"a secret":                      {speaks(none, none, none) + supers + withSecret, "0123456789abcdef"},
		"a secret, without security":    {speaks(none, none, none) + withSecret, "0123456789abcdef"},
		"a changing secret":             {speaks(none, none, none) + withSecret + "cluster.previous.secret=old\n", "0123456789abcdef, old"},
		"PLAIN between brokers":         {speaks(none, sasl, none) + logsIn("in", asOne) + supers, "first"},
		"SCRAM between brokers":         {speaks(none, sasl, none) + logsIn("in", `username="app" password="x"`) + scram + supers, "first"},
		"no password between brokers":   {speaks(none, sasl, none) + logsIn("in", "") + supers, "refused"},
		"the controllers' comes first":  {speaks(none, sasl, sasl) + logsIn("in", asOne) + logsIn("c", `username="two" password="second"`), "second"},
		"a user for each broker":        {speaks(none, sasl, none) + logsIn("in", asOne+` user_two="second"`) + supers, "first, or second"},
		"a super user's login outside":  {speaks(sasl, none, none) + logsIn("out", asOne) + supers, "first"},
		"a client's login is no proof":  {speaks(sasl, none, none) + logsIn("out", `username="app" password="x"`) + supers, "refused"},
		"the secret comes first":        {speaks(none, sasl, none) + logsIn("in", asOne) + withSecret, "0123456789abcdef"},
		"on the way to a secret":        {speaks(none, sasl, none) + logsIn("in", asOne) + withSecret + open, "0123456789abcdef, first, open"},
		"certificates come first":       {speaks(none, sasl, none) + logsIn("in", asOne) + certified, "certificate"},
		"on the way to certificates":    {speaks(none, sasl, none) + logsIn("in", asOne) + certified + open, "first, certificate, open"},
		"SASL_SSL with certificates":    {stores, "first, certificate"},
		"SASL_SSL without certificates": {stores + "listener.name.controller.ssl.client.auth=none\n", "first"},
	} {
		if got := proofOf(t, c.file); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	stops(t, user{file: ofThree + "cluster.secret=short\n"}, "shorter than 16 bytes")
	stops(t, user{file: ofThree + "cluster.secret=${env:CLUSTER_SECRET}\n"}, "config.providers")
	stops(t, user{file: ofThree + "cluster.previous.secret=old\n"}, "no present secret")
}

// The harmless case most like a cluster without a proof: a single node has no cluster port.
func TestASecuredSingleNodeNeedsNoProof(t *testing.T) {
	refused(t, byScram+authorized+"super.users=User:admin\n")
}

func TestTheRefusalNamesVariablesInTheImage(t *testing.T) {
	c := mustLoad(t, user{environ: []string{"CHRONIK_IN_IMAGE=true"}, file: ofThree + authorized + "super.users=User:admin\n"})
	if got := fmt.Sprint(c.Refusals); !strings.Contains(got, "CHRONIK_CLUSTER_SECRET=") || !strings.Contains(got, "CHRONIK_CLUSTER_SSL_REQUIRED=false") {
		t.Error(got)
	}
}
