package settings

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/isr"
)

// Source is where a value comes from; the numbers are Kafka's in
// DescribeConfigs.
type Source int8

// The sources, with Kafka's wire numbers.
const (
	FromTopic         Source = 1 // set for the topic
	FromBroker        Source = 2 // altered at run time for this broker
	FromBrokerDefault Source = 3 // altered at run time for all brokers
	FromStatic        Source = 4 // file, environment or flag
	FromDefault       Source = 5
	FromSubscription  Source = 7 // set for the subscription to clients' metrics
	FromGroup         Source = 8 // set for the group
)

// Layers holds the sources of a setting's value, in order of precedence. Nil maps are empty. The maps are never modified.
type Layers struct {
	Topic         map[string]string // set for the topic
	Group         map[string]string // set for the group
	Broker        map[string]string // altered at run time for this broker
	BrokerDefault map[string]string // altered at run time for all brokers
	Static        map[string]string // file, environment and flags
	// Defaults has the defaults that a node computes for broker settings. They take the place of those in the table.
	Defaults map[string]string
	// ReplicationFactor is the topic's replication factor; 0 counts as 1. min.insync.replicas defaults to a majority of it.
	ReplicationFactor int
}

// Synonym is a value that one layer gives for a setting, whether or not a higher layer overrides it.
type Synonym struct {
	Name   string
	Value  string
	Source Source
}

// Effective is a setting with its value.
type Effective struct {
	*Definition
	// Value is meaningless if IsNull is set.
	Value  string
	IsNull bool
	Source Source
	// Synonyms lists the values of all layers, the effective one first.
	Synonyms []Synonym
}

// TopicSettings resolves every setting of a topic, by name. Unknown ones that are stored come last.
func (l Layers) TopicSettings() []Effective {
	all := make([]Effective, len(topicTable))
	for i := range topicTable {
		all[i] = l.topicSetting(&topicTable[i])
	}
	return appendUnknown(all, TopicScope, FromTopic, l.Topic)
}

// Listed reports whether a description of all settings includes this one.
func (e Effective) Listed() bool { return !e.Own || e.Source != FromDefault }

// BrokerSettings resolves every setting of a broker, by name.
func (l Layers) BrokerSettings() []Effective {
	all := make([]Effective, len(brokerTable))
	for i := range brokerTable {
		all[i] = l.brokerSetting(&brokerTable[i])
	}
	return all
}

// GroupSettings resolves every setting of a group, by name. Unknown ones that are stored come last.
func (l Layers) GroupSettings() []Effective {
	all := make([]Effective, len(groupTable))
	for i := range groupTable {
		all[i] = l.groupSetting(&groupTable[i])
	}
	return appendUnknown(all, GroupScope, FromGroup, l.Group)
}

// GroupSetting resolves one setting of a group.
func (l Layers) GroupSetting(name string) (Effective, bool) {
	d, ok := LookupGroup(name)
	if !ok {
		return Effective{}, false
	}
	return l.groupSetting(d), true
}

// TopicSetting resolves one setting of a topic.
func (l Layers) TopicSetting(name string) (Effective, bool) {
	d, ok := LookupTopic(name)
	if !ok {
		return Effective{}, false
	}
	return l.topicSetting(d), true
}

// BrokerSetting resolves one setting of a broker, or of one of its listeners.
func (l Layers) BrokerSetting(name string) (Effective, bool) {
	if e, ok := l.listenerSetting(name); ok {
		return e, true
	}
	d, ok := LookupBroker(name)
	if !ok {
		return Effective{}, false
	}
	return l.brokerSetting(d), true
}

func (l Layers) topicSetting(d *Definition) Effective {
	e := Effective{Definition: d, Source: FromDefault}
	if value, ok := l.Topic[d.Name]; ok {
		e.Synonyms = append(e.Synonyms, Synonym{d.Name, d.Normalize(value), FromTopic})
	}
	e.Synonyms = l.appendBrokerSynonyms(e.Synonyms, d.Fallbacks)
	switch {
	case len(e.Synonyms) > 0:
	case d.Null: // only min.insync.replicas has no default anywhere in its chain
		e.Value = strconv.Itoa(l.majority())
		return e
	default: // no broker setting provides a default
		e.Value = d.Default
		return e
	}
	first := e.Synonyms[0]
	e.Value, e.Source = inMilliseconds(first.Name, first.Value), first.Source
	return e
}

func (l Layers) groupSetting(d *Definition) Effective {
	e := Effective{Definition: d}
	if value, ok := l.Group[d.Name]; ok {
		e.Synonyms = append(e.Synonyms, Synonym{d.Name, d.Normalize(value), FromGroup})
	}
	e.Synonyms = l.appendBrokerSynonyms(e.Synonyms, d.Fallbacks)
	if len(d.Fallbacks) == 0 {
		e.Synonyms = append(e.Synonyms, Synonym{d.Name, d.Default, FromDefault})
	}
	if d.Name == backoffLongest && len(e.Synonyms) == 1 {
		e.Synonyms[0].Value = strconv.FormatInt(l.backoffMax(), 10)
	}
	e.Value, e.Source = e.Synonyms[0].Value, e.Synonyms[0].Source
	return e
}

// majority returns chronik's default of min.insync.replicas. With a smaller ISR, an acknowledged record could be on a
// minority of the disks.
func (l Layers) majority() int { return isr.Majority(max(l.ReplicationFactor, 1)) }

// brokerSetting resolves a broker setting. As in Kafka, the value comes only from the setting's own name:
// log.retention.ms is null while log.retention.hours applies, which then shows among the synonyms.
func (l Layers) brokerSetting(d *Definition) Effective {
	e := Effective{Definition: d, IsNull: true, Source: FromDefault}
	own := l.appendBrokerSynonyms(nil, []string{d.Name})
	if len(own) > 0 {
		e.Value, e.IsNull, e.Source = own[0].Value, false, own[0].Source
	}
	e.Synonyms = own
	if len(d.Fallbacks) > 0 {
		e.Synonyms = l.appendBrokerSynonyms(nil, append([]string{d.Name}, d.Fallbacks...))
	}
	return e
}

// appendBrokerSynonyms appends the values of the named broker settings, layer by layer, and then their defaults.
func (l Layers) appendBrokerSynonyms(to []Synonym, names []string) []Synonym {
	layers := [...]struct {
		values map[string]string
		source Source
	}{{l.Broker, FromBroker}, {l.BrokerDefault, FromBrokerDefault}, {l.Static, FromStatic}}
	for _, layer := range layers {
		for _, name := range names {
			if value, ok := layer.values[name]; ok {
				to = append(to, Synonym{name, normalize(name, value), layer.source})
			}
		}
	}
	for _, name := range names {
		if d, ok := LookupBroker(name); ok && !d.Null {
			to = append(to, Synonym{name, cmp.Or(l.Defaults[name], d.Default), FromDefault})
		}
	}
	return to
}

func normalize(name, value string) string {
	if d, ok := BrokerScope.Lookup(name); ok {
		return d.Normalize(value)
	}
	return value
}

// inMilliseconds converts a broker setting in minutes or hours for the topic setting in milliseconds that falls back
// on it. Such values have 32 bits, so the product cannot overflow.
func inMilliseconds(name, value string) string {
	unit := int64(1)
	switch {
	case strings.HasSuffix(name, ".hours"):
		unit = 3_600_000
	case strings.HasSuffix(name, ".minutes"):
		unit = 60_000
	}
	n, err := strconv.ParseInt(value, 10, 32)
	if unit == 1 || err != nil || n < 0 {
		return value // negative stands for unlimited in every unit
	}
	return strconv.FormatInt(n*unit, 10)
}
