package nodeinfo

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// crowd yields 100,000 connections, whose BytesIn are the numbers below that in a mixed order.
func crowd(yield func(Connection) bool) {
	const count = 100_000
	for i := range count {
		if !yield(Connection{
			Number: int64(i), ClientID: "App-" + strconv.Itoa(i%1000), BytesIn: int64(i * 7919 % count),
			SoftwareName: "kgo", SoftwareVersion: "1." + strconv.Itoa(9+i%2),
			Address: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(i % 4), 0, 1}), 9),
		}) {
			return
		}
	}
}

func TestTheFirstOfManyConnectionsAreListed(t *testing.T) {
	f := func(q ConnectionQuery, matching int, of func(Connection) string, want ...string) {
		t.Helper()
		q.Limit = len(want)
		found := q.Merge([]*Connections{q.Select(crowd)})
		var got []string
		for _, c := range found.Listed {
			got = append(got, of(c))
		}
		if found.Total != 100_000 || found.Matching != matching || !slices.Equal(got, want) {
			t.Errorf("%+v: %d of %d, %v", q, found.Matching, found.Total, got)
		}
	}
	in := func(c Connection) string { return strconv.FormatInt(c.BytesIn, 10) }
	f(ConnectionQuery{Sort: "in"}, 100_000, in, "99999", "99998", "99997")
	f(ConnectionQuery{Sort: "in", Reverse: true}, 100_000, in, "0", "1")
	f(ConnectionQuery{Sort: "software"}, 100_000, func(c Connection) string { return c.Software() }, "kgo 1.9")
	f(ConnectionQuery{ClientID: "aPP-999"}, 100, func(c Connection) string { return c.ClientID }, "App-999")
	f(ConnectionQuery{From: netip.MustParsePrefix("10.2.0.0/15"), Software: "kgo 1.10"}, 25_000, in)
	f(ConnectionQuery{Search: "10.1.0"}, 25_000, in)
	if found := (&ConnectionQuery{Limit: 1 << 30}).Select(crowd); len(found.Listed) != ConnectionsMax {
		t.Errorf("%d are listed", len(found.Listed))
	}
}

func TestTheLongestFiltersFitIntoAQuestion(t *testing.T) {
	text := strings.Repeat("<", FilterBytesMax) // six bytes each in JSON
	q := Request{Connections: &ConnectionQuery{ClientID: text, User: text, Listener: text, Software: text, Search: text, Sort: text}}
	if _, ok := ParseRequest(q.Encode()); !ok {
		t.Error("the question is refused")
	}
}

func BenchmarkSelectFromAHundredThousand(b *testing.B) {
	all := slices.Collect(crowd)
	b.ReportAllocs()
	for b.Loop() {
		(&ConnectionQuery{Sort: "in", Limit: 1000}).Select(slices.Values(all))
	}
}
