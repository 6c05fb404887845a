package settings

import (
	"maps"
	"slices"
)

// Level is a level of metadata.version, such as 31. Until a cluster reaches a level, its nodes may be downgraded to a
// release that does not know that level's settings (ADR 16).
type Level int16

// earlierRule is the rule that a setting had in the releases before a level.
type earlierRule struct {
	before Level
	rule   rule
}

// Lookup finds a setting of the scope. For brokers that includes those of single listeners, and those without effect.
func (s Scope) Lookup(name string) (*Definition, bool) {
	switch s {
	case TopicScope:
		return LookupTopic(name)
	case GroupScope:
		return LookupGroup(name)
	case SubscriptionScope:
		return find(subscriptionTable, name)
	case ProcessScope:
		return LookupProcess(name)
	case BrokerScope:
	}
	if d, ok := LookupBroker(name); ok {
		return d, true
	}
	if d, ok := LookupListener(name); ok {
		return d, true
	}
	return LookupNoEffect(name)
}

// ValidateStored checks settings of the scope that are to be stored in the metadata.
func (s Scope) ValidateStored(values map[string]string) error {
	switch s {
	case TopicScope:
		return ValidateTopic(values)
	case GroupScope:
		return ValidateGroup(values)
	case SubscriptionScope:
		return validateSubscription(values)
	case BrokerScope, ProcessScope:
	}
	return ValidateAltered(values)
}

// LevelOf returns the first level under which a valid value of a setting may be stored, or 0 if the setting cannot be stored.
func (s Scope) LevelOf(name, value string) Level {
	d, ok := s.Lookup(name)
	if !ok {
		return 0
	}
	return d.levelOf(value)
}

func (d *Definition) levelOf(value string) Level {
	level := d.Since
	for _, e := range d.earlier {
		if then := d.at(e.before - 1); then.Validate(value) != nil {
			level = e.before
		}
	}
	return level
}

// at returns the definition with the rule that it had at a level.
func (d *Definition) at(level Level) Definition {
	then := *d
	if i := slices.IndexFunc(d.earlier, func(e earlierRule) bool { return level < e.before }); i >= 0 {
		then.rule = d.earlier[i].rule
	}
	return then
}

// Storable lists the settings that may be stored under a level, each with the rule of that level.
func Storable(level Level) []Definition {
	var all []Definition
	for _, d := range slices.Concat(topicTable, brokerTable, noEffectTable, groupTable, subscriptionTable) {
		if d.Since != 0 && d.Since <= level {
			all = append(all, d.at(level))
		}
	}
	return all
}

// appendUnknown appends the stored settings that this build does not know, so that they can be seen and removed. As in
// Kafka they count as sensitive, since they might be.
func appendUnknown(all []Effective, scope Scope, source Source, stored map[string]string) []Effective {
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if _, known := scope.Lookup(name); known {
			continue
		}
		synonym := Synonym{name, stored[name], source}
		if i := slices.IndexFunc(all, func(e Effective) bool { return e.Name == name }); i >= 0 {
			all[i].Synonyms = append(all[i].Synonyms, synonym)
			continue
		}
		d := &Definition{
			Name: name, Type: String, Scope: scope, Update: DynamicOnly, Null: true, Sensitive: true,
			Doc: "Does nothing here: another release has stored it. It can only be removed.",
		}
		all = append(all, Effective{Definition: d, Value: synonym.Value, Source: source, Synonyms: []Synonym{synonym}})
	}
	return all
}
