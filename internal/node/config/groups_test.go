package config

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
)

func TestWrongSettingsOfGroupsAreReported(t *testing.T) {
	warns(t, user{file: "group.consumer.heartbeat.interval.ms=500\ngroup.consumer.min.heartbeat.interval.ms=500\n"})
	warns(t, user{file: "group.consumer.heartbeat.interval.ms=500\n"},
		"500 is below the broker's group.consumer.min.heartbeat.interval.ms, which is 5000")
	warns(t, user{file: "group.streams.max.warmup.replicas=1\n"}, "group.streams.num.warmup.replicas: 2 is above")
	warns(t, user{file: "group.share.session.timeout.ms=5000\ngroup.share.min.session.timeout.ms=5000\n"}, "a third of the timeout")
	stops(t, user{file: "group.coordinator.rebalance.protocols=consumer\n"}, "classic cannot be left out")
	stops(t, user{file: "group.consumer.migration.policy=both\n"}, "not one of bidirectional")
	stops(t, user{file: "group.consumer.assignors=com.example.Own\n"}, "runs no Java classes")
	stops(t, user{file: "share.coordinator.state.topic.num.partitions=0\n"}, "0 is below")
}

func TestGroupsNeedNoLeastSessionAndNoDelay(t *testing.T) {
	for _, value := range []string{"0", "-1"} {
		c := warns(t, user{file: "group.min.session.timeout.ms=" + value + "\ngroup.initial.rebalance.delay.ms=" + value + "\n"})
		if c.Groups.SessionTimeoutMin != 0 || c.Groups.InitialRebalanceDelay != 0 {
			t.Errorf("%s: %+v", value, c.Groups)
		}
	}
}

func TestAnEmptyPrefixAllowsAnyDeadLetterTopic(t *testing.T) {
	const empty = "errors.deadletterqueue.topic.name.prefix="
	for _, u := range []user{{file: empty + "\n"}, {args: []string{"-o", empty}}} {
		if got := (settings.Layers{Static: warns(t, u).Static}).GroupValues().Share.DeadLetter.Prefix; got != "" {
			t.Errorf("%+v: the prefix is %q", u, got)
		}
	}
}
