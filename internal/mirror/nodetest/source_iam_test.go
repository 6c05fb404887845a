package nodetest_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// signedBy returns the access key and the session token of a message of AWS_MSK_IAM, if its signature (version 4) is that
// of the secret key "KEY-hunter2".
func signedBy(message []byte) (who string) {
	var m map[string]string
	if json.Unmarshal(message, &m) != nil || m["version"] != "2020_10_22" || m["action"] != "kafka-cluster:Connect" {
		return ""
	}
	query := url.Values{}
	for name := range strings.FieldsSeq("Action X-Amz-Algorithm X-Amz-Credential X-Amz-Date X-Amz-Expires X-Amz-Security-Token X-Amz-SignedHeaders") {
		if value, ok := m[strings.ToLower(name)]; ok {
			query.Set(name, value)
		}
	}
	id, scope, _ := strings.Cut(m["x-amz-credential"], "/")
	request := fmt.Sprintf("GET\n/\n%s\nhost:%s\n\nhost\n%x", query.Encode(), m["host"], sha256.Sum256(nil))
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", m["x-amz-date"], scope, sha256.Sum256([]byte(request)))
	key := []byte("AWS4" + id + "-" + secret)
	for _, part := range append(strings.Split(scope, "/"), signed) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	if fmt.Sprintf("%x", key) != m["x-amz-signature"] || m["host"] != "localhost" || !strings.HasSuffix(scope, "/eu-west-1/kafka-cluster/aws4_request") {
		return ""
	}
	return id + m["x-amz-security-token"]
}

// serveIAM answers one connection as far as a client's first Metadata request, and lets in only the wanted signer.
func serveIAM(conn net.Conn, wanted string) {
	defer conn.Close()
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil || size > 1<<20 {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		r := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		r.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		resp := r.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.ApiVersionsResponse:
			for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
				resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: 1})
			}
		case *kmsg.SASLHandshakeResponse:
			resp.SupportedMechanisms = []string{"AWS_MSK_IAM"}
		case *kmsg.SASLAuthenticateResponse:
			_ = r.ReadFrom(frame[10+binary.BigEndian.Uint16(frame[8:]):]) // after the client id
			resp.SASLAuthBytes = []byte(`{"version":"2020_10_22","request-id":"1"}`)
			if signedBy(r.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes) != wanted {
				resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new("Access denied")
			}
		}
		body := resp.AppendTo(frame[4:8:8]) // the correlation id
		conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}

func TestLoginByIAM(t *testing.T) {
	authority, home := certtest.NewAuthority(t, "ca"), t.TempDir()
	pair := authority.Issue(t, pkix.Name{CommonName: "server"})
	certificate, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
	require.NoError(t, err)
	logIn := func(signer, more string) error {
		l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}})
		require.NoError(t, err)
		var serving sync.WaitGroup
		defer serving.Wait()
		defer l.Close()
		serving.Go(func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				serving.Go(func() { serveIAM(conn, signer) })
			}
		})
		return connect(t, fmt.Sprint("localhost:", l.Addr().(*net.TCPAddr).Port), func(dir string) string {
			return "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\nssl.truststore.location=" +
				certtest.Write(t, dir, "ca.pem", authority.PEM) + "\n" + more
		})
	}
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE"} {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", home)
	t.Setenv("AWS_REGION", "eu-west-1") // the mock's name has none
	refused(t, logIn("A", ""), "needs keys")

	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", certtest.Write(t, home, "credentials",
		"[default]\r\naws_access_key_id = A\r\naws_secret_access_key = A-"+secret+"\r\n",
		"[move]\naws_access_key_id=B\naws_secret_access_key=B-"+secret+"\naws_session_token=+session==\n"))
	const module = "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required"
	require.NoError(t, logIn("A", module+";"))
	t.Setenv("AWS_ACCESS_KEY_ID", "C")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "C-"+secret)
	require.NoError(t, logIn("C", ""))
	require.NoError(t, logIn("B+session==", module+` awsProfileName="move";`))

	t.Setenv("AWS_SECRET_ACCESS_KEY", "not-"+secret)
	refused(t, logIn("C", ""), "Access denied")
	refused(t, logIn("C", module+` awsRoleArn="arn:aws:iam::1:role/r";`), "cannot assume an IAM role")
	refused(t, logIn("C", "security.protocol=SASL_PLAINTEXT"), "needs security.protocol=SASL_SSL")
}
