package controller

import (
	"errors"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Every command that stores settings checks them with checkSettings, which skips values that are
// already stored, so that a setting from another release never blocks changes to others.

// valueBytesMax is Kafka's limit on the value of a setting.
const valueBytesMax = 32767

func scopeOf(t meta.ResourceType) settings.Scope {
	switch t {
	case meta.TopicResource:
		return settings.TopicScope
	case meta.GroupResource:
		return settings.GroupScope
	case meta.SubscriptionResource:
		return settings.SubscriptionScope
	default:
		return settings.BrokerScope
	}
}

func checkValueSize(name, value string) *wire.Error {
	if len(value) > valueBytesMax {
		return wire.Errorf(kerr.InvalidConfig,
			"The value of %s has %d bytes, which exceeds the maximum of %d.", name, len(value), valueBytesMax)
	}
	return nil
}

func isStored(stored map[string]string, name, value string) bool {
	old, ok := stored[name]
	return ok && old == value
}

// checkSettings validates the settings in after together, except those that are already stored and invalid by themselves.
func checkSettings(scope settings.Scope, after, before map[string]string) *wire.Error {
	check := maps.Clone(after)
	maps.DeleteFunc(check, func(name, value string) bool {
		return isStored(before, name, value) && scope.ValidateStored(map[string]string{name: value}) != nil
	})
	err := scope.ValidateStored(check)
	if err == nil {
		return nil
	}
	if scope == settings.SubscriptionScope {
		return subscriptionRefusal(err, check)
	}
	// Kafka returns INVALID_REQUEST for every problem with a broker setting. It never rejects an unknown name.
	unknown, isUnknown := errors.AsType[*settings.UnknownError](err)
	if scope == settings.BrokerScope && (!isUnknown || unknown.Reason != "") {
		return wire.Errorf(kerr.InvalidRequest, "%s", err)
	}
	return wire.Errorf(kerr.InvalidConfig, "%s", err)
}

// checkClusterWide refuses new values that cannot apply to all brokers at once.
func checkClusterWide(after, before map[string]string) *wire.Error {
	check := maps.Clone(after)
	maps.DeleteFunc(check, func(name, value string) bool { return isStored(before, name, value) })
	if err := settings.ValidateClusterWide(check); err != nil {
		return wire.Errorf(kerr.InvalidRequest, "%s", err)
	}
	return nil
}
