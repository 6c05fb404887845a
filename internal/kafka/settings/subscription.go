package settings

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/pattern"
)

// subscriptionTable holds the settings of a subscription to clients' metrics (KIP-714), sorted by name.
var subscriptionTable = inScope(SubscriptionScope, []Definition{
	{Name: "interval.ms", Type: Int, Default: "300000", rule: between(100, 3_600_000),
		Doc: "How often the clients push their metrics. A client takes the shortest interval of its subscriptions, 5 minutes at most."},
	{Name: "match", Type: List, rule: checked("SELECTOR=REGEX, ...", checkMatch),
		Doc: "Which clients are meant: those that match every item; empty means all. The selectors are client_id, client_instance_id, " +
			"client_software_name, client_software_version, client_source_address and client_source_port."},
	{Name: "metrics", Type: List,
		Doc: "The prefixes of the names of the metrics that the clients push; * means all, and empty means none."},
})

// Selector is a property of a client that a subscription can match.
type Selector int

// The selectors.
const (
	ClientID Selector = iota
	ClientInstanceID
	ClientSoftwareName
	ClientSoftwareVersion
	ClientSourceAddress
	ClientSourcePort
	SelectorsEnd
)

var selectorNames = [SelectorsEnd]string{
	"client_id", "client_instance_id", "client_software_name", "client_software_version", "client_source_address", "client_source_port",
}

// SubscriptionValues are the settings of a subscription, parsed.
type SubscriptionValues struct {
	Metrics  []string
	Interval time.Duration
	// Match has an expression for the whole value of each selector, or nil.
	Match [SelectorsEnd]*regexp.Regexp
}

// Subscription lists the settings of a subscription, sorted by name.
func Subscription() []Definition { return slices.Clone(subscriptionTable) }

// SubscriptionSettings resolves every setting of a subscription, by name. Unknown ones that are stored come last.
func SubscriptionSettings(stored map[string]string) []Effective {
	var all []Effective
	for i := range subscriptionTable {
		d := &subscriptionTable[i]
		e := Effective{Definition: d, Value: d.Default, Source: FromDefault}
		if value, ok := stored[d.Name]; ok {
			e.Value, e.Source = d.Normalize(value), FromSubscription
			e.Synonyms = []Synonym{{d.Name, e.Value, e.Source}}
		}
		all = append(all, e)
	}
	return appendUnknown(all, SubscriptionScope, FromSubscription, stored)
}

// ParseSubscription parses the stored settings of a subscription.
func ParseSubscription(stored map[string]string) (v SubscriptionValues, err error) {
	for _, e := range SubscriptionSettings(stored) {
		switch e.Name {
		case "interval.ms":
			err = e.Validate(e.Value)
			millis, _ := strconv.Atoi(e.Value) // Validate has reported the error
			v.Interval = time.Duration(millis) * time.Millisecond
		case "match":
			v.Match, err = parseMatch(e.Value)
		case "metrics":
			v.Metrics = SplitList(e.Value)
		}
		if err != nil {
			return v, err
		}
	}
	return v, nil
}

func validateSubscription(values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		d, ok := find(subscriptionTable, name)
		if !ok {
			return &UnknownError{Scope: SubscriptionScope, Name: name, Nearest: Nearest(name, namesOf(subscriptionTable))}
		}
		if err := d.Validate(values[name]); err != nil {
			return err
		}
	}
	return nil
}

func checkMatch(value string) error {
	_, err := parseMatch(value)
	return err
}

// matchItemsMax bounds the work of parsing a match. Only the last item of each selector counts, as in Kafka.
const matchItemsMax = 16

func parseMatch(value string) (match [SelectorsEnd]*regexp.Regexp, err error) {
	items := SplitList(value)
	if len(items) > matchItemsMax {
		return match, fmt.Errorf("it has more than %d items; give each selector once", matchItemsMax)
	}
	for _, item := range items {
		name, expression, _ := strings.Cut(item, "=")
		expression = strings.TrimSpace(expression)
		selector := slices.Index(selectorNames[:], strings.TrimSpace(name))
		if selector < 0 || expression == "" || strings.Contains(expression, "=") {
			return match, fmt.Errorf("%q is not SELECTOR=REGEX; the selectors are %s", item, strings.Join(selectorNames[:], ", "))
		}
		if _, err = pattern.Compile(expression); err == nil { // it bounds the size
			match[selector], err = regexp.Compile(`^(?:` + expression + `)$`)
		}
		if err != nil {
			return match, fmt.Errorf("%q has no valid regular expression: %w", item, err)
		}
	}
	return match, nil
}
