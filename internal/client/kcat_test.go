package client

import (
	"crypto/x509/pkix"
	"slices"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestKcatsFileIsRead(t *testing.T) {
	authority, dir := certtest.NewAuthority(t, "ca"), t.TempDir()
	pair := authority.Issue(t, pkix.Name{CommonName: "alice"})
	o := optionsOfFile(t, "\ufeffmetadata.broker.list=a:1, b:2\r\nsecurity.protocol=sasl_ssl\r\nsasl.mechanisms=PLAIN\r\n"+
		"sasl.username=alice\r\nsasl.password=p\\u=w\\\r\nssl.endpoint.identification.algorithm=none\r\n"+
		"ssl.ca.location="+certtest.Write(t, dir, "ca.pem", authority.PEM)+
		"\r\nssl.certificate.location="+certtest.Write(t, dir, "alice.pem", pair.Certificate)+
		"\r\nssl.key.location="+certtest.Write(t, dir, "alice.key", pair.Key))
	_, login, err := o.SASL.Authenticate(t.Context(), "a")
	require.NoError(t, err)
	if string(login) != "\x00alice\x00p\\u=w\\" || !slices.Equal(o.Servers, []string{"a:1", "b:2"}) ||
		len(o.TLS.Certificates) != 1 || !o.TLS.RootCAs.Equal(authority.Pool()) {
		t.Errorf("login %q, servers %q, %d certificates, or other CAs", login, o.Servers, len(o.TLS.Certificates))
	}
}

func TestAFilesServersReplaceOnlyTheDefault(t *testing.T) {
	file := certtest.Write(t, t.TempDir(), "client.properties", "bootstrap.servers=staging:1")
	for want, more := range map[string][]string{"staging:1": nil, "tunnel:1": {"--bootstrap-servers", "tunnel:1"}} {
		var flags Flags
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.Add(set)
		require.NoError(t, set.Parse(append(more, "--command-config", file)))
		if o, err := flags.Options(); err != nil || o.addresses() != want {
			t.Errorf("%s, %v; want %s", o.addresses(), err, want)
		}
	}
}
