package reverse

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
	"github.com/chronik/chronik/internal/platform/printable"
)

// selectTopics returns the promoted cluster's topics to reverse. These are the ones that Options.Topics names. Without
// names they are the mirror's topics, and those that match its patterns and were created since its first promotion.
// The other topics that match are added to Plan.Staying.
func (r *Reversal) selectTopics() (topics []kadm.TopicDetail, _ error) {
	matches, own, byName := selection(r.promoted.status.Spec.Topics, r.promoted.status.Spec.ExcludedTopics), setOf(r.promoted.facts.Own), len(r.options.Topics) > 0
	for _, name := range r.options.Topics {
		if t, exists := r.promoted.metadata.Topics[name]; !exists || isPrivate(t) || !r.wanted(name) {
			return nil, fmt.Errorf("--topics takes exact names, and %.249q is unknown, internal, or also in --exclude-topics", name)
		}
	}
	for _, t := range r.promoted.status.Topics {
		if r.wanted(t.Name) && len(r.promoted.metadata.Topics[t.Name].Partitions) != len(t.Partitions) {
			return nil, fmt.Errorf("topic %s has just changed, or the user lacks DESCRIBE on it", t.Name)
		}
	}
	for _, t := range r.promoted.metadata.Topics.Sorted() {
		status, named := r.promoted.topic(t.Topic), byName && r.wanted(t.Topic)
		other, _ := r.promoted.otherMirrorOf(t.Topic)
		underWay := r.copier != nil && r.copier.Began(t.Topic) || r.old.topic(t.Topic) != nil // in an interrupted run
		switch {
		case named && other != "":
			return nil, fmt.Errorf("topic %s belongs to mirror %s: reverse that mirror, or delete it first", t.Topic, other)
		case r.wanted(t.Topic) && isCopied(status) && !isPrivate(t):
			return nil, fmt.Errorf("topic %s is %s, and only promoted topics can be reversed: name those with --topics, or run %s, or %s",
				t.Topic, status.Phase, printable.Command("chronik mirror promote %s --topics %s", r.options.Mirror, t.Topic),
				printable.Command("chronik mirror failover %s --topics %s", r.options.Mirror, t.Topic))
		case named:
			topics = append(topics, t)
		case isPrivate(t), status == nil && !matches(t.Topic):
		case byName:
			r.keep(t.Topic, "--topics does not name it")
		case !r.wanted(t.Topic):
			r.keep(t.Topic, "--exclude-topics names it")
		case status == nil && other != "":
			r.keep(t.Topic, "it belongs to mirror "+other)
		case status == nil && own[t.Topic]:
			r.keep(t.Topic, "this cluster had it before the promotion; --topics takes it")
		case status != nil || r.promoted.facts.OwnKnown || underWay:
			topics = append(topics, t)
		default:
			r.Plan.Account.Add(loss.KindTopic, t.Topic, "the mirror has no record of whether it was created since the promotion; "+
				"reverse it first with --topics, or leave it here with --exclude-topics")
		}
	}
	if len(topics) == 0 && len(r.promoted.status.Topics) > 0 { // a mirror without any topic still has ACLs, quotas and schemas
		return nil, errors.New("--exclude-topics leaves no topic to reverse")
	}
	return topics, nil
}

// planSettings adds the settings to the account that users have weakened here, and that the old side therefore does not take.
func (r *Reversal) planSettings(ctx context.Context, logs []*commonPointSearch) {
	if len(logs) == 0 {
		return
	}
	old := map[string]map[string]string{}
	for _, s := range logs {
		old[s.Topic] = s.old.Settings
	}
	here, there := r.promoted.status.Spec, r.Plan.Follow.spec
	described, _ := r.promoted.DescribeTopicConfigs(ctx, r.Plan.Follow.adoptions...) // the old side's status names them too
	ownAtOld := map[[2]string]bool{}
	atOld, _ := r.old.DescribeTopicConfigs(ctx, r.Plan.Follow.adoptions...)
	for _, t := range atOld {
		for _, s := range t.Configs {
			ownAtOld[[2]string{t.Name, s.Key}] = s.Source == kmsg.ConfigSourceDynamicTopicConfig
		}
	}
	for _, t := range described {
		for _, s := range t.Configs {
			value, kept := s.MaybeValue(), old[t.Name][s.Key]
			override := here.Settings[s.Key] == value || there.Settings[s.Key] != "" || there.OwnRetention() && strings.HasPrefix(s.Key, "retention.")
			neverCopied := s.Key == "min.insync.replicas" && loss.LimitOf(kept) > int64(r.promoted.metadata.Topics[t.Name].Partitions.NumReplicas())
			unset := ownAtOld[[2]string{t.Name, s.Key}] && slices.Contains(loss.DurabilitySettings(), s.Key) && !neverCopied
			chosen := (s.Source == kmsg.ConfigSourceDynamicTopicConfig || unset) && !override
			if chosen && kept != "" && slices.Contains(loss.SideSettings(), s.Key) && loss.Stronger(s.Key, kept, value) {
				r.Plan.Account.Expect(loss.KindSetting, t.Name+": "+s.Key, "the old side keeps its own %s, and does not take %s; "+
					"chronik mirror update with --unset there ends that", kept, value)
			}
		}
	}
}

// isPrivate reports whether a topic serves the cluster or a reversal, and so never moves.
func isPrivate(t kadm.TopicDetail) bool {
	return t.IsInternal || strings.HasPrefix(t.Topic, copyback.JournalPrefix)
}

// keep lists a topic that stays as it is. That is no exception, and needs no consent.
func (r *Reversal) keep(topic, reason string) {
	r.Plan.Staying = append(r.Plan.Staying, loss.Entry{Kind: "topic", Name: topic, Reason: reason})
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// whole returns a pattern that has to match a whole name.
func whole(pattern string) string { return "^(?:" + pattern + ")$" }

// selection returns a predicate for the names that match an included pattern, or there is none, and no excluded pattern.
// The controller has checked a spec's patterns, and open those of the options.
func selection(included, excluded []string) func(name string) bool {
	in, out := matcher(included), matcher(excluded)
	return func(name string) bool { return (len(included) == 0 || in(name)) && !out(name) }
}

// matcher returns a predicate for the names that match any of the patterns.
func matcher(patterns []string) func(name string) bool {
	var compiled []*regexp.Regexp
	for _, pattern := range patterns {
		if r, err := regexp.Compile(whole(pattern)); err == nil {
			compiled = append(compiled, r)
		}
	}
	return func(name string) bool {
		return slices.ContainsFunc(compiled, func(r *regexp.Regexp) bool { return r.MatchString(name) })
	}
}

// handover has the facts from which the spec of the old side's mirror follows.
//
// Two mirrors in opposite directions must not copy the same things. So only one of them has the operator's patterns, and
// the other lists its topics by name. And only one copies ACLs, quotas and schemas, which belong to no single topic.
type handover struct {
	// here is the spec of the promoted cluster's mirror, and there that of the old side's, or nil if it has none yet.
	here  model.MirrorSpec
	there *model.MirrorSpec
	// facts has the mirror that the old side had, if that was reversed and deleted.
	facts mirrorjob.ReverseResult
	// taken has the topics to reverse. staying has the other topics that match here's patterns.
	taken, staying []string
	// excluded has the patterns of --exclude-topics.
	excluded []string
	// last is set if the promoted cluster's mirror ends. following is set if it goes on copying some topic.
	last, following bool
}

// spec returns the spec of the old side's mirror, without the source's address if the mirror is new.
func (h handover) spec() model.MirrorSpec {
	// A first reversal passes on only what is about the link. Release 0.6 has passed on SkipGaps too, and has stored only the overrides.
	own := model.MirrorSpec{Rate: h.here.Rate, IntervalMs: h.here.IntervalMs, SkipGaps: h.here.SkipGaps && h.facts.Primary, Settings: h.facts.Settings}
	if h.facts.Replaced != nil {
		own = h.facts.Replaced.Spec
	}
	// What is copied goes with the direction. Schemas come from the built-in registry.
	s := model.MirrorSpec{
		Rate: own.Rate, IntervalMs: own.IntervalMs, SkipGaps: own.SkipGaps, Settings: own.Settings, ReplicationFactor: own.ReplicationFactor,
		Groups: h.here.Groups, ExcludedGroups: h.here.ExcludedGroups, Rights: h.here.Rights, NoACLs: true, NoQuotas: true, NoSchemas: true,
	}
	unwanted := h.staying
	if h.there != nil {
		s = *h.there
		unwanted = slices.DeleteFunc(slices.Clone(unwanted), selection(s.Topics, s.ExcludedTopics))
	}
	s.NoACLs = h.omits(h.here.NoACLs, s.NoACLs)
	s.NoQuotas = h.omits(h.here.NoQuotas, s.NoQuotas)
	s.NoSchemas = h.omits(h.here.NoSchemas, s.NoSchemas)

	matchesAll := h.there != nil && len(s.Topics) == 0
	if h.last {
		matchesAll = matchesAll || len(h.here.Topics) == 0
		s.Topics = union(s.Topics, h.here.Topics)
		s.ExcludedTopics = union(s.ExcludedTopics, h.here.ExcludedTopics, h.excluded, literals(unwanted))
	}
	taken := setOf(literals(h.taken))
	s.ExcludedTopics = slices.DeleteFunc(slices.Clone(s.ExcludedTopics), func(pattern string) bool { return taken[pattern] })
	if matchesAll {
		s.Topics = nil
	} else {
		s.Topics = union(s.Topics, literals(slices.DeleteFunc(slices.Clone(h.taken), matcher(s.Topics))))
	}
	return s
}

// omits reports whether the old side's mirror is to omit ACLs, quotas or schemas, given whether the two mirrors do now.
func (h handover) omits(here, there bool) bool { return here && there || !here && h.following }

// literals returns the patterns that match exactly the names.
func literals(names []string) (patterns []string) {
	for _, name := range names {
		patterns = append(patterns, regexp.QuoteMeta(name))
	}
	return patterns
}

// union concatenates lists, without repetitions.
func union(lists ...[]string) (all []string) {
	seen := map[string]bool{}
	for _, item := range slices.Concat(lists...) {
		if !seen[item] {
			seen[item] = true
			all = append(all, item)
		}
	}
	return all
}
