package config

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/platform/properties"
)

// sources holds the layers of settings, with messages about how they interact.
type sources struct {
	layers   []layer // lowest precedence first
	ignored  []Ignored
	warnings []string
	// secretFile is the configuration file, if it has a secret.
	secretFile string
	clusterID  string
	providers  properties.Providers
}

// readSources reads file, environment and flags.
func readSources(flags *Flags, s Surroundings) (sources, error) {
	fromFlags, err := flags.read()
	if err == nil && s.inImage() {
		s, err = s.withFileVariables()
	}
	if err != nil {
		return sources{}, err
	}
	environment, err := readEnvironment(s)
	if err != nil {
		return sources{}, err
	}
	file := make(layer)
	path := cmp.Or(flags.file, lookupEnvironment(s.Environ, configVariable))
	forKafka := []layer{environment.kafka} // what was written for another image
	mounted := path == "" && s.inImage()
	if mounted {
		if path, err = s.mountedFile(); err != nil {
			return sources{}, err
		}
	}
	if path != "" {
		if file, err = readFile(path); err != nil {
			return sources{}, err
		}
	}
	if mounted {
		forKafka = append(forKafka, file)
	}
	given := sources{layers: []layer{file, environment.kafka, environment.own, fromFlags}}
	given.providers = fillPlaceholders(s.Environ, given.layers...)
	file.tidyLists()
	environment.kafka.tidyLists()
	if s.inImage() {
		if err := given.addOtherForms(s, environment.kafka); err != nil {
			return sources{}, err
		}
	}
	given.ignored = append(given.ignored, environment.kafka.dropOverridden(environment.own, fromFlags)...)
	environment.kafka.deriveListeners(file, environment.own, fromFlags)
	if len(environment.others) > 0 {
		given.ignored = append(given.ignored, Ignored{Reason: variablesReason, Names: environment.others})
	}
	given.ignored = append(given.ignored, file.overriddenBy(environment.kafka)...)
	if file.hasSecret() {
		given.secretFile = path
	}
	withoutKafkas := []layer{file, environment.own, fromFlags}
	if s.inImage() {
		for _, l := range forKafka {
			given.warnings = append(given.warnings, l.dropNearMisses(merge(given.layers...))...)
		}
		if err := given.addImageDefaults(s, environment.kafka); err != nil {
			return sources{}, err
		}
		withoutKafkas = append(withoutKafkas, s.defaultDirs(merge(withoutKafkas...), brokerID(merge(given.layers...))))
	}
	g := merge(given.layers...)
	given.clusterID, err = s.clusterID(dataDir(g))
	return given, cmp.Or(s.refuseLeftData(g, merge(withoutKafkas...)), err)
}

// addOtherForms adds to the layer of KAFKA_ variables what Redpanda's command line says, or else Debezium's variables.
func (s *sources) addOtherForms(around Surroundings, kafka layer) error {
	redpanda, ignored, err := around.fromRedpanda()
	if err != nil {
		return err
	}
	if redpanda == nil {
		return kafka.adaptDebezium(around, s.layers...)
	}
	s.ignored = append(s.ignored, ignored...)
	for _, name := range slices.Sorted(maps.Keys(redpanda)) {
		if _, said := kafka[name]; said && redpanda[name].Origin == redpandaDefault {
			continue
		}
		if err := kafka.add(name, redpanda[name]); err != nil {
			return err
		}
	}
	return nil
}

// addImageDefaults adds the lowest layers, with what the images assume if nobody says otherwise.
func (s *sources) addImageDefaults(around Surroundings, kafka layer) error {
	g := merge(s.layers...)
	dir := dataDir(merge(around.defaultDirs(g, brokerID(g)), g.values))
	if err := s.adaptZooKeeperEra(kafka, around.hasData(dir)); err != nil {
		return err
	}
	s.layers = slices.Insert(s.layers, 0, imageDefaults(around, s.layers))
	g = merge(s.layers...)
	bitnami, err := around.bitnamiDefaults(g)
	s.layers = slices.Insert(s.layers, 1, bitnami)
	return cmp.Or(err, around.refuseRedpandasData(g))
}
