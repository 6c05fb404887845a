package delay

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestBytesArriveWholeAndNoEarlierThanTheDelay(t *testing.T) {
	const by = 20 * time.Millisecond
	echo, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer echo.Close()
	go func() {
		if c, err := echo.Accept(); err == nil {
			defer c.Close()
			io.Copy(c, c)
		}
	}()
	p, err := Start(echo.Addr().String(), by)
	require.NoError(t, err)
	c, err := net.Dial("tcp", p.Addr())
	require.NoError(t, err)
	defer c.Close()
	defer p.Close() // with the connection open
	sent, began := bytes.Repeat([]byte("0123456"), 30_000), time.Now()
	_, err = c.Write(sent)
	require.NoError(t, err)
	got := make([]byte, len(sent))
	_, err = io.ReadFull(c, got)
	require.NoError(t, err)
	if took := time.Since(began); took < by || !bytes.Equal(got, sent) {
		t.Errorf("after %s, the same bytes: %t", took, bytes.Equal(got, sent))
	}
}
