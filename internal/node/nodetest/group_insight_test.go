package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/security/acl"
)

// Group x has offsets of the topics x and y.
func TestInsightShowsOnlyWhatTheClientMayDescribe(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	f := func(want string, grants ...grant) {
		t.Helper()
		b.grantOnly("x", grants...)
		r := &kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "x"}, {Group: "x"}}}
		insight.PutRequest(&r.Groups[0], insight.OfPast)
		insight.PutRequest(&r.Groups[1], insight.OfLag)
		answers, got := b.Raw(t).Ask(r).(*kmsg.OffsetFetchResponse).Groups, ""
		past, _ := insight.ParseResponse[insight.Past](&answers[0])
		for _, kept := range past.OffsetChanges {
			for _, o := range kept.Before {
				got += "kept " + o.Topic + ";"
			}
		}
		lag, _ := insight.ParseResponse[insight.Lag](&answers[1])
		for topic := range lag.Topics {
			got += "lag " + topic + ";"
		}
		insight.PutRequest(&r.Groups[0], insight.OfTrend) // the question above has left a sample
		if trend, _ := insight.ParseResponse[insight.Trend](&b.Raw(t).Ask(r).(*kmsg.OffsetFetchResponse).Groups[0]); len(trend) > 0 {
			got += "trend;"
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f("", grant{acl.Describe, acl.Topic})
	f("", grant{acl.Describe, acl.Group})
	f("kept x;lag x;trend;", grant{acl.Describe, acl.Group}, grant{acl.Describe, acl.Topic})
}
