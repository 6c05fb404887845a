package meta

// Feature is the name of the metadata version among Kafka's feature flags.
const Feature = "metadata.version"

// DerivedFeature is a Kafka feature flag whose level follows from the metadata version. Clients and tools choose their protocols by it.
type DerivedFeature struct {
	Name  string
	Level int16
}

// DerivedFeatures lists all features but the metadata version.
func DerivedFeatures() []DerivedFeature {
	return []DerivedFeature{
		{"transaction.version", 2}, // KIP-890
		{"group.version", 1},       // KIP-848
		{"share.version", 2},       // KIP-932, with the dead letters of KIP-1191
		{"streams.version", 1},     // KIP-1071
	}
}

// LookupDerivedFeature finds a derived feature by name.
func LookupDerivedFeature(name string) (DerivedFeature, bool) {
	for _, f := range DerivedFeatures() {
		if f.Name == name {
			return f, true
		}
	}
	return DerivedFeature{}, false
}
