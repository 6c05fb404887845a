package controller

import (
	"errors"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
)

const (
	// subscriptionsMax bounds the subscriptions to clients' metrics, since each client is matched against all of them.
	subscriptionsMax         = 256
	subscriptionNameBytesMax = 1024
)

// takeSubscription makes room for a new subscription.
func (r *configRoom) takeSubscription() *wire.Error {
	if r.subscriptions <= 0 {
		return wire.Errorf(kerr.PolicyViolation, "There may be %d subscriptions to client metrics: delete one first.", subscriptionsMax)
	}
	r.subscriptions--
	return nil
}

func checkSubscriptionName(name string) *wire.Error {
	if name == "" || len(name) > subscriptionNameBytesMax {
		return wire.Errorf(kerr.InvalidRequest, "The name of a subscription must have 1 to %d bytes.", subscriptionNameBytesMax)
	}
	return nil
}

// subscriptionRefusal gives an invalid setting Kafka's code, which is INVALID_REQUEST for an unknown name and for an
// interval that is out of range.
func subscriptionRefusal(err error, values map[string]string) *wire.Error {
	_, notNumber := strconv.ParseInt(strings.TrimSpace(values["interval.ms"]), 10, 32)
	if invalid, ok := errors.AsType[*settings.ValueError](err); ok && (invalid.Name != "interval.ms" || notNumber != nil) {
		return wire.Errorf(kerr.InvalidConfig, "%s", err)
	}
	return wire.Errorf(kerr.InvalidRequest, "%s", err)
}
