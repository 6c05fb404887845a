package settings

import (
	"math"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"
)

// pairs reads "a=1 b=2".
func pairs(text string) map[string]string {
	values := make(map[string]string)
	for pair := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(pair, "=")
		values[name] = value
	}
	return values
}

// The file has scope, name, type, default and range, dumped from Kafka's ConfigDef.
func TestGroupSettingsHaveKafkasTypesDefaultsAndRanges(t *testing.T) {
	ours := map[string]string{
		"streams.assignor.name":                        "string|sticky|", // which Kafka shows too
		"share.coordinator.state.topic.min.isr":        "short|null|[1,...]",
		"share.coordinator.state.topic.num.partitions": "int|1|[1,...]",
		"share.coordinator.state.topic.segment.bytes":  "int|16777216|[1048576,...]",
	}
	for _, line := range names(t, "kafka-4.4-group-settings.txt") {
		scope, rest, _ := strings.Cut(line, "|")
		name, want, _ := strings.Cut(rest, "|")
		lookup, reason := LookupBroker, UnusedReason
		if scope == "group" {
			lookup, reason = LookupGroup, UnservedGroup
		}
		d, served := lookup(name)
		if _, unused := reason(name); served == unused {
			t.Errorf("%s: served %t, unused %t", name, served, unused)
		}
		if !served {
			continue
		}
		standard, takes := d.Default, ""
		if d.Null {
			standard = "null"
		}
		if d.rule.hasLow {
			takes = d.ValidText()
		}
		if own, ok := ours[name]; ok {
			want = own
		}
		if got := d.Type.String() + "|" + standard + "|" + takes; got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}

func TestEachSettingReachesItsGroupValue(t *testing.T) {
	const s = time.Second
	f := func(group, static string, change func(*GroupValues)) {
		t.Helper()
		want := GroupValues{
			Consumer: ConsumerValues{Membership{true, 5 * s, 45 * s, s, math.MaxInt32}, []string{"uniform", "range"}, true, true},
			Share: ShareValues{Membership: Membership{true, 5 * s, 45 * s, s, 200}, LockDuration: 30 * s, DeliveryLimit: 5,
				LocksMax: 2000, SessionsMax: 2000, Renew: true, DeadLetter: DeadLetter{Prefix: "dlq."}, Backoff: Backoff{Max: 900 * s}},
			Streams: StreamsValues{Membership: Membership{true, 5 * s, 45 * s, s, math.MaxInt32}, InitialRebalanceDelay: 3 * s,
				TaskOffsetInterval: 60 * s, Warmups: 2, AcceptableRecoveryLag: 10_000},
		}
		change(&want)
		if got := (Layers{Group: pairs(group), Static: pairs(static)}).GroupValues(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s over %s:\n got %+v\nwant %+v", group, static, got, want)
		}
	}
	f("", "", func(*GroupValues) {})
	f("share.delivery.count.limit=x share.auto.offset.reset=x", "group.consumer.assignors=x", func(*GroupValues) {})
	f("consumer.heartbeat.interval.ms=6000 share.session.timeout.ms=50000 streams.assignment.interval.ms=0", "", func(v *GroupValues) {
		v.Consumer.HeartbeatInterval, v.Share.SessionTimeout, v.Streams.AssignmentInterval = 6*s, 50*s, 0
	})
	f("share.record.lock.duration.ms=20000 share.delivery.count.limit=3 share.partition.max.record.locks=100",
		"group.share.max.share.sessions=7", func(v *GroupValues) {
			v.Share.LockDuration, v.Share.DeliveryLimit, v.Share.LocksMax, v.Share.SessionsMax = 20*s, 3, 100, 7
		})
	f("share.isolation.level=read_committed share.renew.acknowledge.enable=FALSE share.auto.offset.reset=earliest", "",
		func(v *GroupValues) {
			v.Share.ReadCommitted, v.Share.Renew, v.Share.Reset.Earliest = true, false, true
		})
	f("errors.deadletterqueue.topic.name=d errors.deadletterqueue.copy.record.enable=true",
		"errors.deadletterqueue.topic.name.prefix=", func(v *GroupValues) {
			v.Share.DeadLetter = DeadLetter{Topic: "d", CopyRecord: true, PrefixRequired: true}
		})
	f("share.retry.backoff.ms=1000 share.retry.backoff.max.ms=5000 share.delivery.delay.ms=2000", "", func(v *GroupValues) {
		v.Share.Backoff, v.Share.Delay = Backoff{s, 5 * s}, 2*s
	})
	f("streams.num.standby.replicas=1 streams.num.warmup.replicas=4 streams.acceptable.recovery.lag=9", "", func(v *GroupValues) {
		v.Streams.Standbys, v.Streams.Warmups, v.Streams.AcceptableRecoveryLag = 1, 4, 9
	})
	f("streams.initial.rebalance.delay.ms=0 streams.task.offset.interval.ms=20000 streams.rack.aware.assignment.tags=b,a",
		"", func(v *GroupValues) {
			v.Streams.InitialRebalanceDelay, v.Streams.TaskOffsetInterval, v.Streams.RackTags = 0, 20*s, []string{"b", "a"}
		})
	f("", "group.consumer.migration.policy=UPGRADE", func(v *GroupValues) { v.Consumer.Downgrade = false })
	f("", "group.consumer.migration.policy=downgrade", func(v *GroupValues) { v.Consumer.Upgrade = false })
	f("", "group.consumer.migration.policy=disabled", func(v *GroupValues) { v.Consumer.Upgrade, v.Consumer.Downgrade = false, false })
	f("", "group.coordinator.rebalance.protocols=classic,streams", func(v *GroupValues) { v.Consumer.Enabled = false })
	f("", "group.consumer.assignors=org.apache.kafka.coordinator.group.assignor.RangeAssignor", func(v *GroupValues) {
		v.Consumer.Assignors = []string{"range"}
	})
	f("", "group.share.session.timeout.ms=3000", func(v *GroupValues) { v.Share.SessionTimeout, v.Share.HeartbeatInterval = 3*s, s })
}

func TestBackoffDoublesUpToItsMaximum(t *testing.T) {
	const s, most = time.Second, math.MaxInt32 * time.Millisecond
	f := func(b Backoff, deliveryLimit int, want time.Duration) {
		t.Helper()
		if got := b.Total(deliveryLimit); got != want {
			t.Errorf("%+v with %d deliveries waits %v, want %v", b, deliveryLimit, got, want)
		}
	}
	f(Backoff{0, s}, 5, 0)
	f(Backoff{s, 900 * s}, 5, 15*s)
	f(Backoff{s, 3 * s}, 5, 9*s)
	f(Backoff{5 * s, s}, 3, 2*s)
	f(Backoff{most, most}, 100, 99*most)
}

func TestOnlyKafkasGroupSettingsAreListedUnlessSet(t *testing.T) {
	kafka := strings.Join(names(t, "kafka-4.4-group-settings.txt"), "\n")
	for _, e := range (Layers{}).GroupSettings() {
		set, _ := Layers{Group: map[string]string{e.Name: e.Default}}.GroupSetting(e.Name)
		if e.Listed() != strings.Contains(kafka, "group|"+e.Name+"|") || !set.Listed() {
			t.Errorf("%s: listed %t, and %t if it is set", e.Name, e.Listed(), set.Listed())
		}
	}
}

// What clients are shown and what the coordinator uses come from the same layer.
func TestTheNearestLayerGivesAGroupItsValue(t *testing.T) {
	const name = "share.assignment.interval.ms"
	var l Layers
	for i, layer := range []struct {
		values *map[string]string
		prefix string
		source Source
	}{{&l.Static, "group.", FromStatic}, {&l.BrokerDefault, "group.", FromBrokerDefault}, {&l.Broker, "group.", FromBroker},
		{&l.Group, "", FromGroup}} {
		*layer.values = map[string]string{layer.prefix + name: strconv.Itoa(i)}
		e, _ := l.GroupSetting(name)
		if used := l.GroupValues().Share.AssignmentInterval; e.Value != strconv.Itoa(i) || e.Source != layer.source ||
			len(e.Synonyms) != i+2 || used != Milliseconds(int64(i)) {
			t.Errorf("layer %d: %+v is shown, %v is used", i, e, used)
		}
	}
}

func TestEveryGroupSettingShowsItsDefault(t *testing.T) {
	for _, e := range (Layers{}).GroupSettings() {
		if e.Value != e.Default || e.Source != FromDefault || len(e.Synonyms) != 1 {
			t.Errorf("%s: %+v", e.Name, e)
		}
	}
}

func TestEveryBoundRefusesNewValuesAndCapsOldOnes(t *testing.T) {
	const limit = 7000
	for _, d := range Group() {
		for bound, beyond := range map[string]int{d.Least: limit - 1, d.Most: limit + 1} {
			if bound == "" {
				continue
			}
			with := func(n int) Layers {
				return Layers{Group: map[string]string{d.Name: strconv.Itoa(n)}, Static: map[string]string{d.Least: "7000", d.Most: "7000"}}
			}
			within, outside := with(limit), with(beyond)
			if err := within.CheckGroupBounds(nil); err != nil {
				t.Error(err)
			}
			if err := outside.CheckGroupBounds(nil); err == nil || !strings.Contains(err.Error(), bound+", which is 7000") {
				t.Errorf("%s=%d: %v", d.Name, beyond, err)
			}
			if err := outside.CheckGroupBounds(outside.Group); err != nil {
				t.Errorf("an old value is in the way: %v", err)
			}
			if !reflect.DeepEqual(outside.GroupValues(), within.GroupValues()) {
				t.Errorf("%s does not cap %s", bound, d.Name)
			}
		}
	}
}

func TestAFirstWaitIsNeverShortenedUnasked(t *testing.T) {
	l := Layers{Group: pairs("share.retry.backoff.ms=3600000")}
	if shown, _ := l.GroupSetting(backoffLongest); l.GroupValues().Share.Backoff.After(2) != time.Hour || shown.Value != "3600000" {
		t.Errorf("%+v is used, and %s shown", l.GroupValues().Share.Backoff, shown.Value)
	}
}

func TestTheLongestWaitCapsTheFirstInAnyOrderOfSetting(t *testing.T) {
	const first, longest = " share.retry.backoff.ms=6", " share.retry.backoff.max.ms=5"
	l := Layers{Group: pairs(first + longest)}
	for _, before := range []string{"", first, longest} {
		if err, wait := l.CheckGroupBounds(pairs(before)), l.GroupValues().Share.Backoff.After(1); err != nil || wait != 5*time.Millisecond {
			t.Errorf("after %q: it waits %v: %v", before, wait, err)
		}
	}
}

func TestWrongGroupSettingsAreNamed(t *testing.T) {
	for given, want := range map[string]string{
		"group.share.delivery.count.limit=3":       "did you mean share.delivery.count.limit?",
		"share.assignor.offload.enable=true":       "is not served by chronik",
		"share.delivery.count.limit=1":             "least allowed value 2",
		"share.isolation.level=READ_COMMITTED":     "not one of read_committed",
		"share.auto.offset.reset=none":             "not one of latest",
		"errors.deadletterqueue.topic.name=__x":    "internal topics",
		"streams.rack.aware.assignment.tags=a,b,a": `"a" is listed twice`,
		"streams.rack.aware.assignment.tags=a,":    "is missing",
		"streams.assignor.name=other":              "not one of sticky",
	} {
		if err := ValidateGroup(pairs(given)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", given, err, want)
		}
	}
}

func TestDurationsAreReadAsISO8601(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"PT0S": 0, "P2D": 48 * time.Hour, "pt90m": 90 * time.Minute, "PT1,5S": 1500 * time.Millisecond,
		"P1DT2H3M4.005S": 26*time.Hour + 3*time.Minute + 4005*time.Millisecond, "P99999999999999D": math.MaxInt64,
	} {
		if got, err := parseOffsetReset("by_duration:" + text); err != nil || got != (OffsetReset{ByDuration: true, Duration: want}) {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "1h", "P", "PT", "P1DT", "P1M", "P1W", "PT1", "PTS", "-PT1H", "PT-1H", "PT1.5H",
		"PT1S1H", "PT1H1H", "PT1E3S", "PTINFS"} {
		if got, err := parseOffsetReset("by_duration:" + text); err == nil {
			t.Errorf("%s is taken as %+v", text, got)
		}
	}
}
