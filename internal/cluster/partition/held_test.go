package partition

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestSizesThatAreSetRaiseWhatABatchMayHold(t *testing.T) {
	type set = map[string]string
	const derived, decompressed = 1000, "max.decompressed.message.bytes"
	f := func(l settings.Layers, want int64) {
		t.Helper()
		v, err := l.TopicValues()
		require.NoError(t, err)
		if got := heldBytesMax(derived, l, &v); got != want || heldBytesMax(0, l, &v) != 0 {
			t.Errorf("%+v: %d, want %d", l, got, want)
		}
	}
	compacted := set{"cleanup.policy": "compact"}
	f(settings.Layers{}, 2000)
	f(settings.Layers{Topic: compacted}, 1000)
	f(settings.Layers{Topic: set{"compression.type": "lz4"}}, 1000)
	f(settings.Layers{Topic: set{"value.schema.validation": "id"}}, 1000)
	f(settings.Layers{Topic: set{"cleanup.policy": "compact", "max.message.bytes": "1500"}}, 1500)
	f(settings.Layers{Topic: set{"cleanup.policy": "compact", "max.message.bytes": "10"}}, 1000)
	f(settings.Layers{Topic: set{"cleanup.policy": "compact", decompressed: "9000"}}, 2000)
	f(settings.Layers{Topic: compacted, Static: set{"message.max.bytes": "9000"}}, 9000)
	f(settings.Layers{Topic: set{decompressed: "9000"}, BrokerDefault: set{decompressed: "7000"}}, 7000)
}
