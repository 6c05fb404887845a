package settings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestLocalRetentionAndCopyLagAreResolved(t *testing.T) {
	f := func(topic, broker, want string) {
		t.Helper()
		v, err := Layers{Topic: pairs(topic), BrokerDefault: pairs(broker)}.TopicValues()
		require.NoError(t, err)
		r := v.Remote
		if got := fmt.Sprint(r.LocalRetentionAge, r.LocalRetentionBytes, r.CopyLagAge, r.CopyLagBytes, r.Delayed()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	f("", "", "168h0m0s -1 0s -1 false")
	f("local.retention.ms=1000 local.retention.bytes=5", "", "1s 5 0s 5 false")
	f("retention.ms=1000 retention.bytes=5", "log.local.retention.ms=2000 log.local.retention.bytes=-1", "1s 5 0s 5 false")
	f("local.retention.ms=1000 remote.log.copy.disable=true", "", "168h0m0s -1 0s -1 false")
	f("local.retention.ms=1000 remote.copy.lag.ms=-1", "", "1s -1 1s -1 true")
	f("local.retention.ms=1000", "log.remote.copy.lag.ms=5000", "1s -1 1s -1 true")
	f("remote.copy.lag.ms=5000 remote.copy.lag.bytes=0", "", "168h0m0s -1 5s 0 false")
	f("retention.ms=-1 remote.copy.lag.ms=-1", "", "-1ms -1 0s -1 false")
	f("retention.ms=9223372036854775807", "", "2562047h47m16.854775807s -1 0s -1 false")
}

func TestATieredTopicsSettingsMustAgree(t *testing.T) {
	f := func(topic, want string) {
		t.Helper()
		require.NoError(t, ValidateTopic(pairs(topic)))
		err := ValidateTopic(pairs(topic + " remote.storage.enable=TRUE"))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f("cleanup.policy=compact local.retention.ms=5 retention.ms=-1", "")
	f("local.retention.ms=6 retention.ms=5", "local.retention.ms: 6 keeps more than retention.ms")
	f("local.retention.bytes=-1 retention.bytes=5", "local.retention.bytes: -1 keeps more")
	f("local.retention.ms=4 retention.ms=5 remote.log.copy.disable=true", "must be -2 or equal to retention.ms")
	f("local.retention.ms=-2 retention.ms=5 remote.log.copy.disable=true", "")
	f("retention.ms=5 remote.copy.lag.ms=6", "remote.copy.lag.ms: 6 is above retention.ms")
	f("local.retention.bytes=5 remote.copy.lag.bytes=-1", "")
}
