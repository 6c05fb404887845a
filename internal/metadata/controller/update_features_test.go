package controller

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// olderCluster has the first metadata version, and brokers that have not said what they support.
func olderCluster(t *testing.T, nodes int) *cluster {
	t.Helper()
	c := &cluster{t: t, image: new(meta.Image)}
	c.store(&meta.VersionRecord{Version: meta.Version1}, &meta.ClusterRecord{ID: "c"})
	for n := range model.NodeID(nodes) {
		c.store(&meta.RegisterBrokerRecord{ID: n, Epoch: 1, Endpoints: register(n, 1).Endpoints})
	}
	return c
}

func updateVersion(level int16, t UpgradeType) UpdateFeatures {
	return UpdateFeatures{Updates: []FeatureUpdate{{Feature: meta.Feature, Level: level, Type: t}}}
}

func TestTheVersionIsRaisedToWhatAllSupport(t *testing.T) {
	c := olderCluster(t, 3)
	c.store(&meta.VersionRecord{Version: meta.Version5})
	knows := func(node model.NodeID, newest meta.Version) {
		b := *c.image.Brokers.ByID(node)
		b.Epoch, b.Supports = b.Epoch+1, meta.Range{Oldest: meta.Version5, Newest: newest}
		c.store(&meta.RegisterBrokerRecord{Broker: b})
	}
	env := c.env()
	env.Voters = []model.NodeID{0, 1, 2}
	refused := func(u UpdateFeatures, words string) {
		t.Helper()
		records, _, err := u.Decide(c.image, env)
		fails(t, err, kerr.InvalidUpdateVersion, words)
		if len(records) > 0 {
			t.Error(records)
		}
	}
	raise := updateVersion(34, Upgrade)
	refused(raise, "Invalid update version 34 for feature metadata.version. Node 0 has not said which versions it knows")
	knows(0, meta.Version6)
	knows(1, meta.Version6)
	refused(raise, "Node 2 has not said")
	knows(2, meta.Version5)
	refused(raise, "Node 2 knows metadata.version 33 (4.4-IV2): start a build of release 0.6 or later there.")
	knows(2, meta.Version6)
	env.Voters = append(env.Voters, 3)
	refused(raise, "Node 3 is a voter of the metadata quorum and has not registered")
	env.Voters = env.Voters[:3]
	refused(updateVersion(36, Upgrade), "The controller knows metadata.version 34 (4.5-IV0) to 35 (4.5-IV1).")
	refused(updateVersion(34, SafeDowngrade), "Can't downgrade to a newer version.")
	refused(updateVersion(34, 0), "does not support the given upgrade type")
	refused(UpdateFeatures{Updates: append(raise.Updates[:1:1], FeatureUpdate{Feature: "kraft.version", Level: 1, Type: Upgrade})},
		"kraft.version. It is not served, and kafka-features upgrade --feature metadata.version=35 raises all that is.")
	raise.ValidateOnly = true
	if records, result, err := raise.Decide(c.image, env); len(records) != 0 || result != any(FeaturesUpdated{}) || err != nil {
		t.Error(records, result, err)
	}
	raise.ValidateOnly = false
	raise.Updates = append(raise.Updates, raise.Updates[0])
	_, _, err := raise.Decide(c.image, env)
	fails(t, err, kerr.InvalidRequest, "named twice")

	records, _, err := updateVersion(34, Upgrade).Decide(c.image, env)
	if err != nil || len(records) != 1 {
		t.Fatal(records, err)
	}
	c.store(records...)
	if c.image.Version != meta.Version6 {
		t.Fatal(c.image.Version)
	}
	if records, _, err := updateVersion(34, Upgrade).Decide(c.image, env); len(records) != 0 || err != nil {
		t.Error("raising to the current version:", records, err)
	}
	refused(updateVersion(33, Upgrade), "Can't downgrade the version of this feature without setting the upgrade type")
	refused(updateVersion(33, SafeDowngrade), "Unsupported metadata.version downgrade from 34 to 33")
	refused(updateVersion(29, UnsafeDowngrade), "Unsupported metadata.version downgrade from 34 to 29")
	refused(updateVersion(28, UnsafeDowngrade), "The controller knows")
}

// kafka-features upgrade --release-version asks for every feature.
func TestDerivedFeaturesKeepTheirLevels(t *testing.T) {
	c := newCluster(t, 1)
	update := func(updates ...FeatureUpdate) error {
		_, err := c.do(UpdateFeatures{Updates: updates})
		return err
	}
	for _, f := range meta.DerivedFeatures() {
		to := func(level int16, u UpgradeType) FeatureUpdate {
			return FeatureUpdate{Feature: f.Name, Level: level, Type: u}
		}
		require.NoError(t, update(to(f.Level, Upgrade), FeatureUpdate{Feature: meta.Feature, Level: meta.Newest.Level(), Type: Upgrade}))
		fails(t, update(to(f.Level, 0)), kerr.InvalidUpdateVersion, "does not support the given upgrade type")
		for _, other := range []FeatureUpdate{to(f.Level-1, SafeDowngrade), to(0, UnsafeDowngrade), to(f.Level+1, Upgrade)} {
			fails(t, update(other), kerr.InvalidUpdateVersion, fmt.Sprintf("It is %d ", f.Level))
		}
	}
	fails(t, update(FeatureUpdate{Feature: "kraft.version", Level: 1, Type: Upgrade}), kerr.InvalidUpdateVersion,
		"It is not served, and all supported features are at their newest versions already.")
}
