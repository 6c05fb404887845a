package insight

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// Request is the value of a request's field.
type Request string

// The requests, and the types of their responses.
const (
	OfLag   Request = "lag"   // Lag; see PutLag
	OfPast  Request = "past"  // Past; only the first group of a request is answered
	OfTrend Request = "trend" // Trend; likewise
)

// PutRequest puts a Request into a group of OffsetFetch.
func PutRequest(g *kmsg.OffsetFetchRequestGroup, q Request) {
	g.UnknownTags.Set(extension.GroupInsightTag, []byte(q))
}

// ParseRequest returns the Request that a group of OffsetFetch carries, or "".
func ParseRequest(g *kmsg.OffsetFetchRequestGroup) Request {
	text, _ := wire.Tagged(&g.UnknownTags, extension.GroupInsightTag)
	return Request(text)
}

// PutResponse puts a result into a Kafka response. One that JSON cannot express is left out.
func PutResponse[T Lag | Past | Trend](g *kmsg.OffsetFetchResponseGroup, answer T) {
	if text, err := json.Marshal(answer); err == nil {
		g.UnknownTags.Set(extension.GroupInsightTag, text)
	}
}

// ParseResponse returns the result in a Kafka response, or false if there is none that can be decoded.
func ParseResponse[T Lag | Past | Trend](g *kmsg.OffsetFetchResponseGroup) (answer T, ok bool) {
	text, _ := wire.Tagged(&g.UnknownTags, extension.GroupInsightTag)
	ok = json.Unmarshal(text, &answer) == nil
	return answer, ok
}

// PutLag puts the response to OfLag into a response.
func PutLag(g *kmsg.OffsetFetchResponseGroup, lag Lag) {
	committed := lag.Committed()
	PutResponse(g, committed)
	if len(committed) == len(lag) {
		return
	}
	if text, err := json.Marshal(slices.DeleteFunc(slices.Clone(lag), func(p PartitionLag) bool { return !p.Uncommitted() })); err == nil {
		g.UnknownTags.Set(extension.UncommittedLagTag, text)
	}
}

// ParseLag returns the response to OfLag, or nil.
func ParseLag(g *kmsg.OffsetFetchResponseGroup) Lag {
	lag, _ := ParseResponse[Lag](g)
	var uncommitted Lag
	if text, _ := wire.Tagged(&g.UnknownTags, extension.UncommittedLagTag); len(text) > 0 && json.Unmarshal(text, &uncommitted) == nil {
		lag = append(lag, uncommitted...)
		slices.SortFunc(lag, PartitionLag.Compare)
	}
	return lag
}

// Watch marks an OfLag request as coming from a client that keeps polling. The node then samples the lag of its
// groups for some hours, and also reports this group's number of members.
func Watch(g *kmsg.OffsetFetchRequestGroup) { g.UnknownTags.Set(extension.GroupWatchTag, []byte{1}) }

// Watched reports whether Watch was called for a request.
func Watched(g *kmsg.OffsetFetchRequestGroup) bool {
	text, _ := wire.Tagged(&g.UnknownTags, extension.GroupWatchTag)
	return len(text) > 0
}

// PutMembers puts the number of members into the response to a watched request.
func PutMembers(g *kmsg.OffsetFetchResponseGroup, count int) {
	g.UnknownTags.Set(extension.GroupWatchTag, []byte(strconv.Itoa(count)))
}

// Members returns the number of members in a response, or nil.
func Members(g *kmsg.OffsetFetchResponseGroup) *int {
	text, _ := wire.Tagged(&g.UnknownTags, extension.GroupWatchTag)
	if count, err := strconv.Atoi(string(text)); err == nil {
		return &count
	}
	return nil
}
