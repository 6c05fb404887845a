package config

import (
	"maps"

	"github.com/chronik/chronik/internal/platform/properties"
)

// sources holds the layers of settings, with messages about how they interact.
type sources struct {
	layers   []layer // lowest precedence first
	ignored  []Ignored
	warnings []string
	// secretFile is the configuration file, if it has a secret.
	secretFile   string
	clusterID    string
	providers    properties.Providers
	zooKeeperEra *ZooKeeperEra
}

// readSources reads file, environment and flags.
func readSources(flags *Flags, s Surroundings) (sources, error) {
	fromFlags, err := flags.read()
	if err != nil {
		return sources{}, err
	}
	environment, err := readEnvironment(s)
	if err != nil {
		return sources{}, err
	}
	file := make(layer)
	path := flags.file
	if path == "" {
		path = lookupEnvironment(s.Environ, configVariable)
	}
	forKafka := []layer{environment.kafka} // what was written for another image
	mounted := path == "" && s.inImage()
	if mounted {
		path = s.mountedFile()
	}
	if path != "" {
		if file, err = readFile(path); err != nil {
			return sources{}, err
		}
	}
	if mounted {
		forKafka = append(forKafka, file)
	}
	given := sources{clusterID: environment.clusterID, warnings: environment.kafka.unescape()}
	given.providers = fillPlaceholders(s.Environ, file, environment.kafka, environment.own, fromFlags)
	file.tidyLists()
	environment.kafka.tidyLists()
	if s.inImage() {
		redpanda, ignored, err := s.fromRedpanda()
		if err != nil {
			return sources{}, err
		}
		given.ignored = ignored
		maps.Copy(environment.kafka, redpanda)
		if redpanda == nil {
			given.warnings = append(given.warnings, environment.kafka.adaptDebezium(s, file, environment.kafka, environment.own, fromFlags)...)
		}
	}
	given.ignored = append(given.ignored, environment.kafka.dropOverridden(environment.own, fromFlags)...)
	given.warnings = append(given.warnings, environment.kafka.keepExistingData(file, environment.own, fromFlags)...)
	environment.kafka.deriveListeners(file, environment.own, fromFlags)
	if len(environment.others) > 0 {
		given.ignored = append(given.ignored, Ignored{Reason: variablesReason, Names: environment.others})
	}
	given.ignored = append(given.ignored, file.overriddenBy(environment.kafka)...)
	if file.hasSecret() {
		given.secretFile = path
	}
	given.layers = []layer{file, environment.kafka, environment.own, fromFlags}
	if s.inImage() {
		for _, l := range forKafka {
			given.warnings = append(given.warnings, l.dropNearMisses(merge(given.layers...))...)
		}
		given.adaptZooKeeperEra(environment.kafka)
		logins, err := bitnamiLogins(s)
		if err != nil {
			return sources{}, err
		}
		given.layers = append([]layer{imageDefaults(s, given.layers), logins}, given.layers...)
		return given, s.refuseRedpandasData(merge(given.layers...))
	}
	return given, nil
}
