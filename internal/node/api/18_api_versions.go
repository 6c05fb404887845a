package api

import (
	"context"
	"regexp"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
)

// ApiVersions (key 18), v0–v5.
//
// Behaviour: lists the APIs and versions that the node serves. If the request's own version is too new, the node answers in the
// format of v0, with UNSUPPORTED_VERSION and the versions that it supports. The client can then ask again (KIP-511).
// Versions: v3 flexible, client software name and version, features; v4 as v3; v5 names the cluster and the node that the client
// expects. A client that has reached another cluster or node, because an address was reassigned, gets REBOOTSTRAP_REQUIRED
// (KIP-1242). The features are metadata.version and the features derived from it: transaction.version, group.version,
// share.version and streams.version.

// zeroLevelsSince is the version from which a feature's lowest level may be 0. Older Java clients fail when they see
// such a feature, and could not use the broker at all (KAFKA-17011).
const zeroLevelsSince = 4

// softwareName is what a client's software name and version may look like.
var softwareName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)
})

func (h *Handler) apiVersions(_ context.Context, c call, r *kmsg.ApiVersionsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrApiVersionsResponse()
	if r.Version >= 3 && !(softwareName().MatchString(r.ClientSoftwareName) && softwareName().MatchString(r.ClientSoftwareVersion)) {
		resp.ErrorCode = kerr.InvalidRequest.Code
		return resp, nil
	}
	resp.ErrorCode = h.checkIdentity(r)
	if resp.ErrorCode != 0 {
		return resp, nil
	}
	if r.Version >= 3 {
		c.SetSoftware(r.ClientSoftwareName, r.ClientSoftwareVersion)
	}
	image := h.Image()
	for _, e := range h.byKey {
		if e != nil && e.isListed(image) {
			resp.ApiKeys = append(resp.ApiKeys, advertised(e))
		}
	}
	resp.SupportedFeatures, resp.FinalizedFeatures = features(image)
	if r.Version < zeroLevelsSince {
		resp.SupportedFeatures = slices.DeleteFunc(resp.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
			return f.MinVersion == 0
		})
	}
	resp.FinalizedFeaturesEpoch = int64(image.Index)
	return resp, nil
}

// checkIdentity refuses a client that expects another cluster or node. A request names both or neither; versions before
// 5 name neither.
func (h *Handler) checkIdentity(r *kmsg.ApiVersionsRequest) (code int16) {
	switch {
	case r.ClusterID == nil && r.NodeID == int32(model.NoNode):
		return 0
	case r.ClusterID == nil || r.NodeID == int32(model.NoNode):
		return kerr.InvalidRequest.Code
	case *r.ClusterID != h.Image().ClusterID || r.NodeID != int32(h.Node):
		return kerr.RebootstrapRequired.Code
	}
	return 0
}

// features returns the features that this build supports, and the cluster's finalized levels. A feature at level 0 is
// not listed as finalized, as in Kafka.
func features(image *meta.Image) (
	supported []kmsg.ApiVersionsResponseSupportedFeature, finalized []kmsg.ApiVersionsResponseFinalizedFeature,
) {
	add := func(name string, lowest, highest, inForce int16) {
		s := kmsg.NewApiVersionsResponseSupportedFeature()
		s.Name, s.MinVersion, s.MaxVersion = name, lowest, highest
		supported = append(supported, s)
		if inForce != 0 {
			f := kmsg.NewApiVersionsResponseFinalizedFeature()
			f.Name, f.MinVersionLevel, f.MaxVersionLevel = name, inForce, inForce
			finalized = append(finalized, f)
		}
	}
	var level int16
	if image.Version != 0 { // the cluster has been initialised
		level = image.Version.Level()
	}
	add(meta.Feature, meta.Oldest.Level(), meta.Newest.Level(), level)
	for _, f := range meta.DerivedFeatures() {
		add(f.Name, 0, f.Level, f.Level)
	}
	return supported, finalized
}

func advertised(e *entry) kmsg.ApiVersionsResponseApiKey {
	out := kmsg.NewApiVersionsResponseApiKey()
	out.ApiKey, out.MinVersion, out.MaxVersion = e.key, e.advertisedMin, e.max
	return out
}

func (h *Handler) unsupportedAPIVersions(req *server.Request) server.Reply {
	return func(_ context.Context, dst []byte) ([]byte, error) {
		resp := kmsg.NewPtrApiVersionsResponse()
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		resp.ApiKeys = append(resp.ApiKeys, advertised(h.byKey[apiVersionsKey]))
		dst = wire.AppendResponseHeader(dst, req.Key, 0, req.CorrelationID)
		return resp.AppendTo(dst), nil // version 0
	}
}
