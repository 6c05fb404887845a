package settings

import (
	"maps"
	"slices"
)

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

// Storable lists the settings that may be stored in the metadata.
func Storable() []Definition {
	return slices.DeleteFunc(slices.Concat(topicTable, brokerTable, noEffectTable, groupTable, subscriptionTable),
		func(d Definition) bool { return d.Scope == BrokerScope && d.Update == ReadOnly })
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
