package trend

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

func after(s second) time.Time { return time.Unix(1_800_000_000+int64(s), 0) }

func behind(topic string, n int64) insight.PartitionLag {
	return insight.PartitionLag{Topic: topic, Records: &n, Seconds: new(float64(n))}
}

func all(string) bool { return true }

func TestATrendHasGapsAndNoTraceOfHiddenTopics(t *testing.T) {
	var s Store
	s.Add(after(0), "g", insight.Lag{behind("b", 9)})
	s.Add(after(10), "g", insight.Lag{behind("a", 1), behind("a", 2), behind("b", 7)})
	s.Add(after(11), "g", insight.Lag{behind("a", 99)}) // too soon
	s.Add(after(70), "g", insight.Lag{behind("a", 4), {Topic: "b"}})
	s.Add(after(300), "g", insight.Lag{behind("a", 0)})
	f := func(now second, topics, want string) {
		t.Helper()
		got := ""
		for _, sample := range s.Of(after(now), "g", func(topic string) bool { return strings.Contains(topics, topic) }) {
			records, age := sample.Format()
			got += fmt.Sprintf("%d:%s,%s ", sample.TimeMs/1000-after(0).Unix(), records, age)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f(300, "ab", "0:9,9s 10:10,7s 70:-,- 160:-,- 300:0,0s ")
	f(300, "a", "10:3,2s 70:4,4s 160:-,- 300:0,0s ")
	f(300, "", "")
	f(ageMax+100, "a", "300:0,0s ")
}

func TestOldSamplesAreThinnedWithoutGaps(t *testing.T) {
	var s Store
	s.Add(after(0), "deleted", insight.Lag{behind("a", 1)})
	for now := second(0); now <= 2*ageMax; now += 30 {
		s.Add(after(now), "g", insight.Lag{behind("a", 1), behind("b", 1)})
	}
	trend := s.Of(after(2*ageMax), "g", all)
	broken := slices.ContainsFunc(trend, func(s insight.Sample) bool { return s.Records == nil || *s.Records != 2 })
	if broken || len(trend) != 204 || len(s.groups) != 1 {
		t.Errorf("broken: %t, %d samples, %d groups", broken, len(trend), len(s.groups))
	}
}

func TestAFullStoreShortensItsLargestGroup(t *testing.T) {
	var s Store
	var wide insight.Lag
	for i := range 5000 {
		wide = append(wide, behind(fmt.Sprint(i), 1))
	}
	for i := range second(40) {
		s.Add(after(5*i), "wide", wide)
		s.Add(after(5*i), "small", wide[:1])
	}
	large, small := s.Of(after(200), "wide", all), s.Of(after(200), "small", all)
	if len(large)*len(wide)*pointBytes > bytesMax || len(large) < 25 || *large[0].Records != 5000 || len(small) != 40 {
		t.Errorf("%d and %d samples are left", len(large), len(small))
	}
}

func TestSamplingRunsOnlyWhileItIsWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var taken atomic.Int64
		s := Sampler{Measure: func(context.Context) { taken.Add(1) }}
		f := func(wait, sampled time.Duration) {
			t.Helper()
			<-time.After(wait)
			synctest.Wait()
			if got := time.Duration(taken.Swap(0)) * sampleEvery; got != sampled {
				t.Errorf("sampled for %s, want %s", got, sampled)
			}
		}
		f(time.Hour, 0)
		s.Want()
		f(time.Hour, time.Hour)
		s.Want()
		f(2*sampleFor, sampleFor)
		s.Want()
		f(time.Minute, time.Minute)
		s.Close()
		s.Want()
		f(time.Hour, 0)
	})
}
