package httpstore

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

// The wait for an answer outlasts an upload that is slow, but not one that has stopped.
func TestAStalledConnectionFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		conn, answered := stallLimited{near}, make(chan error, 1)
		go func() {
			_, err := conn.Read(make([]byte, 1))
			answered <- err
		}()
		for range 5 {
			select {
			case err := <-answered:
				t.Fatalf("during the upload: %v", err)
			case <-time.After(stallMax / 2):
			}
			_, err := conn.Write([]byte{1})
			require.NoError(t, err)
		}
		if err := <-answered; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after the upload: %v", err)
		}
	})
}
