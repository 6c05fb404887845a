package site

import (
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// Filter says which of the source's topics and groups a mirror copies.
type Filter struct{ topics, excludedTopics, groups, excludedGroups []*regexp.Regexp }

// NewFilter compiles a spec's patterns.
func NewFilter(spec model.MirrorSpec) (*Filter, error) {
	f := new(Filter)
	for _, list := range []struct {
		flag     string
		patterns []string
		into     *[]*regexp.Regexp
	}{
		{"--topics", spec.Topics, &f.topics}, {"--exclude-topics", spec.ExcludedTopics, &f.excludedTopics},
		{"--groups", spec.Groups, &f.groups}, {"--exclude-groups", spec.ExcludedGroups, &f.excludedGroups},
	} {
		for _, pattern := range list.patterns {
			compiled, err := regexp.Compile(pattern) // alone, so that it cannot close the parenthesis below
			if err == nil {
				compiled, err = regexp.Compile("^(?:" + pattern + ")$")
			}
			if err != nil {
				return nil, wire.Errorf(kerr.InvalidRequest, "%s takes regular expressions, such as 'orders.*': %.200s",
					list.flag, err)
			}
			*list.into = append(*list.into, compiled)
		}
	}
	return f, nil
}

// internalTopics belong to the source's brokers, although not every source marks them as internal.
var internalTopics = []string{
	"__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata", "__amazon_msk_canary",
}

// Topic reports whether a topic is copied. Internal topics never are.
func (f *Filter) Topic(t Topic) bool {
	return !t.Internal && !slices.Contains(internalTopics, t.Name) && selects(f.topics, f.excludedTopics, t.Name)
}

// Group reports whether a group's offsets are copied.
func (f *Filter) Group(id string) bool { return selects(f.groups, f.excludedGroups, id) }

func selects(included, excluded []*regexp.Regexp, name string) bool {
	matches := func(r *regexp.Regexp) bool { return r.MatchString(name) }
	isIncluded := len(included) == 0 || slices.ContainsFunc(included, matches)
	return isIncluded && !slices.ContainsFunc(excluded, matches)
}
