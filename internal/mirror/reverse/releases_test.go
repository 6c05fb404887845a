package reverse_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// ignorant is a connection to a node that seems not to know a word of the protocol, as one of an earlier release does. It
// garbles the word in both directions.
type ignorant struct {
	net.Conn
	word     []byte
	response bytes.Buffer
}

func (c *ignorant) garble(b []byte) []byte {
	other := bytes.Clone(c.word)
	other[1]++
	return bytes.ReplaceAll(b, c.word, other)
}

func (c *ignorant) Write(b []byte) (int, error) {
	const metadata, mirrorJob = 3, 57
	if b[5] == mirrorJob && c.word[0] == '"' || b[5] == metadata && bytes.HasSuffix(b, c.word) {
		b = c.garble(b)
	}
	return c.Conn.Write(b)
}

func (c *ignorant) Read(b []byte) (int, error) {
	if c.response.Len() == 0 {
		size := make([]byte, 4)
		if _, err := io.ReadFull(c.Conn, size); err != nil {
			return 0, err
		}
		body := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(c.Conn, body); err != nil {
			return 0, err
		}
		if c.word[0] == '"' {
			body = c.garble(body)
		}
		c.response.Write(append(size, body...))
	}
	return c.response.Read(b)
}

// without returns the options for a node that does not know a word. It knows all if that is "".
func without(b *brokertest.Broker, word string) client.Options {
	o := client.Options{Servers: []string{b.Addr}, Timeout: time.Minute}
	if word != "" {
		o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return &ignorant{Conn: conn, word: []byte(word)}, err
		}
	}
	return o
}

func TestAnEarlierReleaseOnEitherSideStopsThePlan(t *testing.T) {
	s := promoted(t, true)
	f := func(here, there, want string) {
		t.Helper()
		_, err := reverse.Prepare(s.ctx, reverse.Options{Mirror: "m", Promoted: without(s.west, here), Old: without(s.east, there)})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %q here and %q there: %v, want %q", here, there, err, want)
		}
	}
	const earlier = ": a node runs an earlier release, with which the old side could lose its history or keep erased records; upgrade it first"
	erasures := string(append(binary.AppendUvarint(nil, extension.ErasuresTag), 0))
	f(erasures, "", "this cluster"+earlier)
	f("", erasures, "the old side"+earlier)
	f(`"keeps_history"`, "", "this cluster"+earlier)
	f("", `"keeps_history"`, "the old side"+earlier)
	f(`"describe"`, "", "upgrade all nodes first") // release 0.4 has no named steps
	f("", `"check"`, "upgrade all nodes first")
}

func TestTheWayBackFromAnEarlierReleaseCallsTheRightsUnknown(t *testing.T) {
	s := promoted(t, true)
	s.west.Client().Write("orders", "d")
	r, err := reverse.Prepare(s.ctx, reverse.Options{Mirror: "m", Copy: true, Promoted: without(s.west, `"rights",`)})
	require.NoError(t, err)
	defer r.Close()
	if a := r.Plan.Account; len(a) != 1 || a[0].Kind != loss.KindACL || !strings.Contains(a[0].Reason, "unknown") {
		t.Errorf("account: %+v", a)
	}
	_, err = r.Run(s.ctx)
	require.NoError(t, err)
	s.expect(s.east, "orders", "0a 1b 2c 3d")
}
