package partition

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
)

func TestSizesThatAreSetForTheNodeRaiseWhatABatchMayHold(t *testing.T) {
	type set = map[string]string
	const derived, decompressed = 1000, "max.decompressed.message.bytes"
	f := func(l settings.Layers, want int64) {
		t.Helper()
		if got := heldBytesMax(derived, l); got != want || heldBytesMax(0, l) != 0 {
			t.Errorf("%+v: %d, want %d", l, got, want)
		}
	}
	f(settings.Layers{}, 1000)
	f(settings.Layers{Topic: set{"max.message.bytes": "1500", decompressed: "9000"}}, 1000)
	f(settings.Layers{Static: set{"message.max.bytes": "10"}}, 1000)
	f(settings.Layers{Static: set{"message.max.bytes": "9000"}}, 9000)
	f(settings.Layers{Topic: set{decompressed: "9000"}, BrokerDefault: set{decompressed: "7000"}}, 7000)
}
