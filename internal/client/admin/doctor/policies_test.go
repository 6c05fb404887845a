package doctor

import (
	"errors"
	"testing"

	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
)

func TestPolicies(t *testing.T) {
	f := expect(t, "settings.policies")
	using := func(partitions int) func(testFacts) {
		return func(c testFacts) {
			c.Policies = []policies.Policy{{Prefix: "*", Partitions: partitions, PartitionsMax: new(10)}}
		}
	}
	f(OK, "", using(8))
	f(Note, "have 9 partitions, and their policy allows 10", using(9))
	f(Warning, "chronik policy describe '*'", using(11))
	f(Warning, "is violated by topic a1", func(c testFacts) {
		c.Policies = []policies.Policy{{Prefix: "a", Violations: []topicpolicy.Violation{{Topic: "a1", Rule: "partitions.max"}}}}
	})
	f(Unchecked, "denied", func(c testFacts) { c.PoliciesErr = errors.New("denied") })
	f(Unchecked, "topic a1", func(c testFacts) { c.PoliciesUnread = []string{"a1"} })
}
