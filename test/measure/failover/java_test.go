package failover

import (
	"fmt"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/verify"
)

func TestJavaClientIsUnderstood(t *testing.T) {
	j := &javaClient{}
	to, stopped, created := &verify.History{}, make(chan struct{}), make(chan struct{})
	j.mu.history, j.mu.stopped, j.mu.created = to, stopped, map[string]chan struct{}{"new": created}
	for _, line := range []string{"ack 3 17", "fail 4 TimeoutException: late", "created new", "stopped", "ack x", "what"} {
		j.handleLine(line, time.Now())
	}
	acks := to.Acks()
	if len(acks) != 1 || acks[0].Number != 3 || acks[0].Offset != 17 {
		t.Errorf("acknowledged: %v", acks)
	}
	if err := to.Err(); fmt.Sprint(err) != "3 records have failed, the first: fail 4 TimeoutException: late" {
		t.Errorf("failed: %v", err)
	}
	<-stopped
	<-created
}
