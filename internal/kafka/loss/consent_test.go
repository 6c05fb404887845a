package loss

import (
	"strings"
	"testing"
)

func TestConsentHasToCoverEveryException(t *testing.T) {
	exceptions := Account{{Kind: "topic", Name: "a", Reason: "absent"}, {Kind: "group", Name: "x:y", Reason: "denied"}}
	for _, c := range []struct {
		consent Consent
		missing string
	}{
		{nil, `topic "a": absent; group "x:y": denied; remove`},
		{Consent{"topic"}, `incomplete: group "x:y": denied; remove`},
		{Consent{"topic:b", "group:x:y"}, `incomplete: topic "a": absent; remove`},
		{Consent{"topic:a", "group"}, ""},
		{Consent{AcceptAll}, ""},
	} {
		err := c.consent.Require(exceptions)
		if (err == nil) != (c.missing == "") || err != nil && !strings.Contains(err.Error(), c.missing) {
			t.Errorf("%q: got %v, want %q", c.consent, err, c.missing)
		}
	}
}

func TestConsentForGroupsDoesNotCoverQueues(t *testing.T) {
	queue := Entry{Kind: KindQueue, Name: "jobs"}
	if (Consent{KindGroup, "group:jobs"}).Covers(queue) || !(Consent{"queue:jobs"}).Covers(queue) {
		t.Error("a queue's loss needs a consent of its own kind")
	}
}
