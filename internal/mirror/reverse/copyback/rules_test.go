package copyback

import (
	"fmt"
	"hash/maphash"
	"math"
	"testing"
)

func TestAGroupThatWentOnAtKafkaIsNeverRewound(t *testing.T) {
	f := func(o positions, want string) {
		t.Helper()
		o.common, o.translated = 100, o.chronik
		commits, bothSides := o.decide()
		if got := map[bool]string{true: "commits", false: "keeps"}[commits] + map[bool]string{true: ", both sides"}[bothSides]; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f(positions{chronik: 50, kafka: noOffset, ranAtKafka: new(true)}, "commits")
	f(positions{chronik: 50, kafka: 80, ranAtKafka: new(false)}, "commits")
	f(positions{chronik: 50, kafka: 80, ranAtKafka: new(true)}, "keeps, both sides")
	f(positions{chronik: 90, kafka: 80, ranAtKafka: new(true)}, "commits, both sides")
	f(positions{chronik: 50, kafka: 80, ranAtKafka: new(true), share: true}, "commits, both sides")

	// Without the sums of the promotion.
	f(positions{chronik: 90, kafka: 80}, "commits")
	f(positions{chronik: 80, kafka: 80}, "keeps")
	f(positions{chronik: 50, kafka: 80}, "keeps, both sides")
	f(positions{chronik: 150, kafka: 110}, "commits, both sides")

	earlier := &journaledCommit{Chronik: 150, Kafka: 150, Before: 80}
	f(positions{chronik: 150, kafka: 80, earlier: earlier}, "commits")
	f(positions{chronik: 150, kafka: 150, earlier: earlier}, "keeps")
	f(positions{chronik: 150, kafka: 160, earlier: earlier}, "keeps")
	f(positions{chronik: 155, kafka: 160, earlier: earlier}, "keeps, both sides")
	f(positions{chronik: 150, kafka: 80, earlier: earlier, handedOver: true}, "keeps")
	f(positions{chronik: 155, kafka: 150, earlier: earlier, handedOver: true}, "commits")
	f(positions{chronik: 150, kafka: 160, handedOver: true}, "keeps")
}

func TestKeySetsStayInTheirRoomAndMissNoKey(t *testing.T) {
	const keys, room = 1000, 50 * keyMemory
	seed, seen := maphash.MakeSeed(), map[string]int{}
	for first := uint64(0); ; {
		set := &keySet{seed: seed, first: first, last: math.MaxUint64, room: room, keys: map[keyIn]int64{}}
		for i := range 2 * keys {
			set.add(nil, fmt.Append(nil, i%keys), 0)
			if len(set.keys)*keyMemory > room {
				t.Fatalf("the set has %d keys", len(set.keys))
			}
		}
		set.remove(nil, []byte("7"))
		for k := range set.keys {
			seen[k.key]++
		}
		if set.last == math.MaxUint64 {
			break
		}
		first = set.last + 1
	}
	for i := range keys {
		if n := seen[fmt.Sprint(i)]; n > 1 || (n == 0) != (i == 7) {
			t.Errorf("key %d was in %d sets", i, n)
		}
	}
}
