package sasl

import (
	"crypto/pbkdf2"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/credential"
)

// logIn logs in as an ordinary client does. test/crosscheck has the logins of an independent client.
func (c *cluster) logIn(t *testing.T, m credential.Mechanism, user, password string) outcome {
	t.Helper()
	return script{"n,,n=" + user + ",r=abc", "c=biws,r=$", password}.run(t, c, m)
}

func readChallenge(t testing.TB, reply string) (nonce string, salt []byte, iterations int) {
	t.Helper()
	var text string
	if _, err := fmt.Sscanf(strings.ReplaceAll(reply, ",", " "), "r=%s s=%s i=%d", &nonce, &text, &iterations); err != nil {
		t.Fatalf("%q: %v", reply, err)
	}
	salt, _ = base64.StdEncoding.DecodeString(text)
	return nonce, salt, iterations
}

// script is a client that sends what no library does, with the right proof for it. In final, $
// stands for the server's nonce.
type script struct{ first, final, password string }

func (s script) run(t *testing.T, c *cluster, m credential.Mechanism) outcome {
	t.Helper()
	e := c.begin(m.String())
	o := say(e, s.first)
	if o.failure != nil {
		return o
	}
	return say(e, s.answer(t, m, o.reply))
}

func (s script) answer(t *testing.T, m credential.Mechanism, challenge string) string {
	t.Helper()
	nonce, salt, iterations := readChallenge(t, challenge)
	final := strings.ReplaceAll(s.final, "$", nonce)
	salted, _ := pbkdf2.Key(m.NewHash, s.password, salt, iterations, m.NewHash().Size())
	key := m.HMAC(salted, "Client Key")
	subtle.XORBytes(key, key, m.HMAC(m.Sum(key), strings.SplitN(s.first, ",", 3)[2]+","+challenge+","+final))
	return final + ",p=" + base64.StdEncoding.EncodeToString(key)
}

func TestSCRAMMessagesOfOddClients(t *testing.T) {
	c := newCluster(t)
	f := func(first, final, want string) {
		t.Helper()
		script{first, final, password}.run(t, c, credential.SHA256).expect(t, want)
	}
	f("n,,n=alice,r=abc", "c=biws,r=abc$", "User:alice") // librdkafka before 2.6.1
	f("n,a=alice,n=alice,r=abc", "c=biws,r=$", "User:alice")
	f("n,,n=alice,r=abc,tokenauth=false,x=y", "c=biws,r=$,x=y", "User:alice")
	f("n,,n=alice,r=abc", "c=biws,r=abc", "the nonce")
	f("n,,n=alice,r=abc", "c=eSws,r=$", malformed)
	f("n,,n=alice,r=abc", "r=$", malformed)
	f("n,,n=alice,r="+strings.Repeat("a", clientFirstBytesMax), "", "the message has more than")
	for _, first := range []string{"", "n,,n=alice", "n,,n=,r=a", "n,,n=a=b,r=a", "n,,n=\xff,r=a", "n,,m=x,n=alice,r=a",
		"p=tls-unique,,n=alice,r=a"} {
		f(first, "c=biws,r=$", malformed)
	}
}

func TestSCRAMCannotBeReplayed(t *testing.T) {
	c, s := newCluster(t), script{"n,,n=alice,r=abc", "c=biws,r=$", password}
	heard, again := c.begin(scram256), c.begin(scram256)
	final := s.answer(t, credential.SHA256, say(heard, s.first).reply)
	say(heard, final).expect(t, "User:alice")
	say(again, s.first)
	say(again, final).expect(t, "the nonce")
}
