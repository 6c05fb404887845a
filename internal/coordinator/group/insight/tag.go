package insight

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tag is far from Kafka's, which count from 0.
const tag = 10_000

// Question is the value of a request's field.
type Question string

// The questions, and the types of their answers.
const (
	OfLag  Question = "lag"  // Lag
	OfPast Question = "past" // Past; only the first group of a request is answered
)

// Ask puts a question into a request.
func Ask(g *kmsg.OffsetFetchRequestGroup, q Question) { g.UnknownTags.Set(tag, []byte(q)) }

// Asked returns a request's question, or "".
func Asked(g *kmsg.OffsetFetchRequestGroup) Question { return Question(field(&g.UnknownTags)) }

// Answer puts an answer into a response. One that JSON cannot express is left out.
func Answer[T Lag | Past](g *kmsg.OffsetFetchResponseGroup, answer T) {
	if text, err := json.Marshal(answer); err == nil {
		g.UnknownTags.Set(tag, text)
	}
}

// Answered returns a response's answer; false: the broker gave none that can be read.
func Answered[T Lag | Past](g *kmsg.OffsetFetchResponseGroup) (answer T, ok bool) {
	ok = json.Unmarshal(field(&g.UnknownTags), &answer) == nil
	return answer, ok
}

func field(tags *kmsg.Tags) (found []byte) {
	tags.Each(func(number uint32, value []byte) {
		if number == tag {
			found = value
		}
	})
	return found
}
