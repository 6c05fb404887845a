package metrics

// Registry is what a node knows of the schema registry.
type Registry struct {
	// These count the requests that clients have sent to this node.
	Succeeded, Refused, Denied, Failed int64
	// These are zero except on the registry's leader.
	Subjects, Versions, Schemas int
	Bytes, BytesMax             int64
}

// registryFamilies have no series while the registry is not used.
func registryFamilies() []family {
	held := func(name, help string, value func(Registry) float64) family {
		return family{name: name, kind: gauge, help: help + " Only the leader of __schemas has it.", collect: func(s *scrape, out *output) {
			if s.registry.Bytes > 0 {
				out.add(value(s.registry))
			}
		}}
	}
	return []family{
		{
			name: "chronik_registry_requests_total", kind: counter, labels: []string{"outcome"},
			help: "Requests to the schema registry that this node has answered: succeeded, denied (403), refused (other 4xx) or failed (5xx).",
			collect: func(s *scrape, out *output) {
				if r := s.registry; r.Succeeded+r.Refused+r.Denied+r.Failed > 0 {
					out.add(float64(r.Succeeded), "succeeded")
					out.add(float64(r.Refused), "refused")
					out.add(float64(r.Denied), "denied")
					out.add(float64(r.Failed), "failed")
				}
			},
		},
		held("chronik_registry_subjects", "Subjects in the schema registry.", func(r Registry) float64 { return float64(r.Subjects) }),
		held("chronik_registry_versions", "Versions of all subjects.", func(r Registry) float64 { return float64(r.Versions) }),
		held("chronik_registry_schemas", "Schemas, each of which has one id.", func(r Registry) float64 { return float64(r.Schemas) }),
		held("chronik_registry_used_ratio", "The registry's size, divided by one user's limit. Nobody is refused below 1.",
			func(r Registry) float64 { return float64(r.Bytes) / float64(r.BytesMax) }),
	}
}
