package controller

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// UpdateFeatures atomically changes the levels of Kafka's feature flags (KIP-584). The only features are the metadata
// version and those derived from it.
//
// The metadata version can be raised to one that every registered broker and every voter of the quorum is known to
// support. It cannot be lowered: nodes of an earlier release would still find
// unknown records in the log.
type UpdateFeatures struct {
	Updates      []FeatureUpdate
	ValidateOnly bool
}

// FeatureUpdate gives the new level of one feature.
type FeatureUpdate struct {
	Feature string
	Level   int16
	Type    UpgradeType
}

// UpgradeType is the kind of change that the client intends; the numbers are Kafka's.
type UpgradeType int8

// The upgrade types.
const (
	Upgrade         UpgradeType = 1
	SafeDowngrade   UpgradeType = 2
	UnsafeDowngrade UpgradeType = 3
)

// FeaturesUpdated is the result of a successful UpdateFeatures.
type FeaturesUpdated struct{}

// Name implements Command.
func (UpdateFeatures) Name() string { return "UpdateFeatures" }

// Decide implements Command.
func (c UpdateFeatures) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	var records []meta.Record
	seen := make(map[string]bool)
	for _, u := range c.Updates {
		if seen[u.Feature] {
			return nil, nil, wire.Errorf(kerr.InvalidRequest, "The feature %q is named twice.", u.Feature)
		}
		seen[u.Feature] = true
		if _, derived := meta.LookupDerivedFeature(u.Feature); !derived && u.Feature != meta.Feature {
			return nil, nil, u.refused(unsupportedFeature(image.Version))
		}
	}
	for _, u := range c.Updates {
		record, reason := u.decide(image, env)
		if reason != "" {
			return nil, nil, u.refused(reason)
		}
		if record != nil {
			records = append(records, record)
		}
	}
	if c.ValidateOnly {
		records = nil
	}
	return records, FeaturesUpdated{}, nil
}

// unsupportedFeature returns the reason for rejecting an unknown feature, with what to do instead. kafka-features
// upgrade --release-version asks for such features.
func unsupportedFeature(inForce meta.Version) string {
	if inForce == meta.Newest {
		return "It is not served, and all supported features are at their newest versions already."
	}
	return "It is not served, and " + meta.Newest.RaiseCommand() + " raises all that is."
}

func (u FeatureUpdate) refused(reason string) error {
	return wire.Errorf(kerr.InvalidUpdateVersion,
		"The update failed for all features since the following feature had an error: Invalid update version %d for feature %s. %s",
		u.Level, u.Feature, reason)
}

// decide returns the record that carries out the update, nil if there is nothing to do, or the reason for rejecting
// it.
func (u FeatureUpdate) decide(image *meta.Image, env Env) (record meta.Record, refused string) {
	if u.Type < Upgrade || u.Type > UnsafeDowngrade {
		return nil, "The controller does not support the given upgrade type."
	}
	if f, ok := meta.LookupDerivedFeature(u.Feature); ok {
		if u.Level != f.Level {
			return nil, fmt.Sprintf("It is %d in every cluster, and cannot be changed.", f.Level)
		}
		return nil, ""
	}
	next, ok := meta.VersionOf(u.Level)
	switch {
	case !ok:
		return nil, fmt.Sprintf("The controller knows %s.", meta.Supported)
	case next < image.Version && u.Type == Upgrade:
		return nil, "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
	case next > image.Version && u.Type != Upgrade:
		return nil, "Can't downgrade to a newer version."
	case next < image.Version:
		return nil, fmt.Sprintf("Unsupported metadata.version downgrade from %d to %d: an earlier build cannot read what the log has of "+
			"later versions, safe or unsafe.",
			image.Version.Level(), next.Level())
	case next == image.Version:
		return nil, ""
	}
	if refused := checkNodesSupport(image, env, next); refused != "" {
		return nil, refused
	}
	return &meta.VersionRecord{Version: next}, ""
}

// checkNodesSupport returns which node keeps the cluster from moving to a version, as a message, or "".
func checkNodesSupport(image *meta.Image, env Env, v meta.Version) string {
	for _, b := range image.Brokers.Sorted() {
		switch supports := b.Supports; {
		case supports.IsZero():
			return fmt.Sprintf("Node %d has not said which versions it knows: start it, with a build of release %s or later, "+
				"or unregister it if it is gone for good.", b.ID, v.Since())
		case !supports.Contains(v):
			return fmt.Sprintf("Node %d knows %s: start a build of release %s or later there.", b.ID, supports, v.Since())
		}
	}
	for _, voter := range env.Voters {
		if image.Brokers.ByID(voter) == nil {
			return fmt.Sprintf("Node %d is a voter of the metadata quorum and has not registered: start it, "+
				"with a build of release %s or later.", voter, v.Since())
		}
	}
	return ""
}
