package client

import (
	"net"
	"strings"
	"testing"
)

func TestARequestThatCannotBeEncodedIsNotAwaited(t *testing.T) {
	conn, broker := net.Pipe()
	defer conn.Close()
	defer broker.Close()
	if _, err := Locate(conn, strings.Repeat("t", 1<<15)); err == nil || !strings.Contains(err.Error(), "longer than 32767 bytes") {
		t.Errorf("the error is %v", err)
	}
}
