package metrics

import "slices"

// families lists every metric, in the order in which they are written and documented.
func families() []family {
	return slices.Concat(
		topicFamilies(), requestFamilies(), connectionFamilies(), securityFamilies(), httpFamilies(), clientFamilies(),
		replicaFamilies(), partitionFamilies(), logFamilies(), logDirFamilies(), journalFamilies(), cleanerFamilies(), scrubFamilies(),
		remoteFamilies(),
		mirrorFamilies(), registryFamilies(), transactionFamilies(), groupFamilies(), lagFamilies(), shareFamilies(), controllerFamilies(),
		raftFamilies(), raftTrafficFamilies(), exporterFamilies(), processFamilies(),
	)
}

// scalar returns a family of chronik's own with a single value and no labels.
func scalar(name string, kind familyKind, help string, value func(s *scrape) float64) family {
	return family{name: name, kind: kind, help: help, collect: one(value)}
}

// one returns the collect function of a family with a single value and no labels.
func one(value func(s *scrape) float64) func(*scrape, *output) {
	return func(s *scrape, out *output) { out.add(value(s)) }
}

// oneKnown is like one, for a value that may be unknown.
func oneKnown(value func(s *scrape) (float64, bool)) func(*scrape, *output) {
	return func(s *scrape, out *output) {
		if v, ok := value(s); ok {
			out.add(v)
		}
	}
}
