package metrics

import "github.com/chronik/chronik/internal/metadata/meta"

// policyFamily is a gauge for each topic policy that bounds the partitions of its prefix. value gets that bound.
func policyFamily(name, help string, value func(p meta.TopicPolicy, bound int) int) family {
	return family{
		name: "chronik_topic_policy_" + name, kind: gauge, labels: []string{"prefix"}, help: help,
		collect: func(s *scrape, out *output) {
			if !s.cluster.known {
				return
			}
			for p := range s.cluster.image.Configs.TopicPolicies().All() {
				if bound, ok := p.TotalMax(); ok {
					out.add(float64(value(p, bound)), p.Prefix)
				}
			}
		},
	}
}

func policyPartitions() family {
	return policyFamily("partitions", "Partitions of the topics with a prefix whose policy has partitions.total.max.",
		func(p meta.TopicPolicy, _ int) int { return p.Partitions })
}

func policyPartitionsMax() family {
	return policyFamily("partitions_max", "That policy's partitions.total.max.", func(_ meta.TopicPolicy, bound int) int { return bound })
}
