package node

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/client/admin/survey"
)

func TestTheStartCommandFollowsARunningNode(t *testing.T) {
	f := func(id int32, kafka string, want ...string) {
		t.Helper()
		got := startCommand(id, survey.Node{ID: 1, Address: kafka})
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("%s lacks %s", got, part)
			}
		}
	}
	f(4, "localhost:9092", "--kafka-port 9095 --data-dir ./data/node4", "localhost:9195 --peers 1@localhost:9192")
	f(4, "a.example:9092", "--advertised-addr HOST --kafka-port 9092", "HOST:9192 --peers 1@a.example:9192")
	f(4, "[::1]:9092", "--kafka-port 9095", "'[::1]:9195' --peers '1@[::1]:9192'")
	f(70000, "localhost:9092", "--kafka-port PORT", "--peers 1@localhost:9192")
}

func TestAKnownNodeIsStartedWithItsOwnCommand(t *testing.T) {
	f := func(n survey.Node, renews, ownCommand, empty bool) {
		t.Helper()
		got := howToStart(n, renews)
		if strings.Contains(got, "command that it had") != ownCommand || strings.Contains(got, "empty directory") != empty {
			t.Errorf("state %q, renews %t: %s", n.State, renews, got)
		}
	}
	f(survey.Node{}, false, false, true)
	f(survey.Node{State: survey.Down}, true, true, true)
	f(survey.Node{State: survey.Down}, false, true, false)
}
