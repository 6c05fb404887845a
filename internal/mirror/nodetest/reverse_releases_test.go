package nodetest_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/doctor/gather"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// disguised is a connection to a node that seems to run release 0.6: it supports the levels 29 to 34, and reports no rights.
type disguised struct {
	net.Conn
	response bytes.Buffer
}

func (c *disguised) Read(b []byte) (int, error) {
	if c.response.Len() == 0 {
		size := make([]byte, 4)
		if _, err := io.ReadFull(c.Conn, size); err != nil {
			return 0, err
		}
		body := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(c.Conn, body); err != nil {
			return 0, err
		}
		if at := regexp.MustCompile(`metadata\.version\x00`).FindIndex(body); at != nil { // the first is the supported range
			copy(body[at[1]:], []byte{29, 0, 34})
		}
		c.response.Write(append(size, bytes.ReplaceAll(body, []byte(`"rights":{`), []byte(`"sights":{`))...))
	}
	return c.response.Read(b)
}

func asRelease06(b *brokertest.Broker) client.Options {
	return client.Options{Servers: []string{b.Addr}, Timeout: time.Minute, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return &disguised{Conn: conn}, err
	}}
}

func expectOldNode(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.As(err, new(client.OldNodesError)) || !strings.Contains(err.Error(), "node 1 runs chronik 0.6") {
		t.Errorf("%s: %v", what, err)
	}
}

func TestAnOldNodeIsRefusedWhereExtensionsAreNeeded(t *testing.T) {
	s := promoted(t, true)
	c, err := client.Open(s.ctx, asRelease06(s.west))
	require.NoError(t, err)
	defer c.Close()
	expectOldNode(t, "a mirror's job", mirrors.Client{Cluster: c}.Pause(s.ctx, "m"))
	if s.west.Image().Mirrors.ByName("m").Spec.Paused {
		t.Error("the job has run")
	}
	_, err = client.BucketJobs{Node: c.Seed()}.RestorePoints(s.ctx, bucketjob.List{})
	expectOldNode(t, "a bucket's job", err)
	_, err = gather.Examine(s.ctx, gather.Options{Client: asRelease06(s.west)})
	expectOldNode(t, "the doctor", err)
	_, err = reverse.Prepare(s.ctx, reverse.Options{Mirror: "m", Promoted: asRelease06(s.west)})
	expectOldNode(t, "a reversal", err)

	// What prepares the upgrade still works: the list of nodes, and the list of mirrors that a backup asks for.
	state, err := survey.Take(s.ctx, c, time.Minute)
	require.NoError(t, err)
	expectOldNode(t, "the survey", state.OldNodes())
	_, err = mirrors.Client{Cluster: c}.List(s.ctx, mirrorjob.Status{Brief: true})
	require.NoError(t, err)
}

func TestAnOldSideOfAnOldReleaseGetsOnlyACopy(t *testing.T) {
	s := promoted(t, true)
	s.west.Client().Write("orders", "d")
	_, _, err := s.reverse(s.west, reverse.Options{Old: asRelease06(s.east)})
	expectOldNode(t, "a mirror at the old side", err)
	s.mustCopyBack(reverse.Options{Old: asRelease06(s.east)})
	s.expect(s.east, "orders", "0a 1b 2c 3d")
}

func TestAnOldCommandLineIsToldToUpgrade(t *testing.T) {
	s := promoted(t, true)
	for _, step := range []mirrorjob.Reverse{{}, {Step: mirrorjob.StepFollow, Points: map[string][]model.Offset{"orders": {1}}}} {
		_, err := brokertest.Mirrors(t, s.west.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Reverse: &step})
		if err == nil || !strings.Contains(err.Error(), "upgrade the command line") {
			t.Errorf("%+v: %v", step, err)
		}
	}
}
