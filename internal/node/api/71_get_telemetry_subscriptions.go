package api

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/telemetry"
)

// GetTelemetrySubscriptions (key 71), v0 (KIP-714).
//
// Behaviour: tells a client which of its metrics to push, and how often, according to the subscriptions that match the client. A
// client without an instance id gets one. A client that asks again within its interval gets THROTTLING_QUOTA_EXCEEDED, unless a
// subscription has changed.
// Divergence: ApiVersions lists this API and PushTelemetry only while there is a subscription. Kafka lists them if it has a
// plugin that receives metrics. Both APIs are also served when they are not listed. franz-go is asked for all metrics by the
// empty prefix, since it pushes none for `*`.

// isListed reports whether ApiVersions lists an API that is served. Without a subscription, clients are spared the
// collecting and asking. Those that have seen the APIs go on using them.
func (e *entry) isListed(image *meta.Image) bool {
	isTelemetry := e.key == kmsg.GetTelemetrySubscriptions.Int16() || e.key == kmsg.PushTelemetry.Int16()
	return !isTelemetry || image.Configs.Subscriptions() != nil
}

func (h *Handler) getTelemetrySubscriptions(_ context.Context, c call, r *kmsg.GetTelemetrySubscriptionsRequest) (kmsg.Response, error) {
	id := telemetry.InstanceID(r.ClientInstanceID)
	if id == (telemetry.InstanceID{}) {
		id = model.NewUUID()
	}
	resp := kmsg.NewPtrGetTelemetrySubscriptionsResponse()
	s, err := h.Telemetry.Subscribe(c.Received, c.telemetryClient(id))
	if err != nil {
		resp.ErrorCode = wireCode(err)
		return resp, nil
	}
	resp.ClientInstanceID, resp.SubscriptionID, resp.RequestedMetrics = id, s.ID, s.Metrics
	resp.PushIntervalMillis, resp.TelemetryMaxBytes, resp.DeltaTemporality = int32(s.Interval.Milliseconds()), h.Telemetry.BytesMax(), true
	resp.AcceptedCompressionTypes = []int8{int8(record.CodecZstd), int8(record.CodecLZ4), int8(record.CodecGzip), int8(record.CodecSnappy)}
	return resp, nil
}

func (c call) telemetryClient(id telemetry.InstanceID) telemetry.Client {
	const unknown = "unknown" // Kafka's word, which subscriptions can match
	software := c.Software()
	return telemetry.Client{
		Instance: id, User: c.Conn.Principal.String(), ID: c.ClientID, Address: c.Conn.Address(),
		SoftwareName: cmp.Or(software.Name, unknown), SoftwareVersion: cmp.Or(software.Version, unknown),
		StarIsPrefix: habitsOf(c.Request).starIsPrefix, Disconnected: c.Connection().Done(),
	}
}
