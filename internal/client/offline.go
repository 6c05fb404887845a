package client

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// offlineNamedMax is how many offline partitions an error names. It counts the rest.
const offlineNamedMax = 5

// Offline returns an error that names the partitions without a leader and their nodes, or nil if there are none. If partition
// numbers are given, it checks only those. The error is a kerr.LeaderNotAvailable.
func Offline(topics kadm.TopicDetails, only ...int32) error {
	var found []string
	for _, t := range topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			if p.Leader < 0 && (len(only) == 0 || slices.Contains(only, p.Partition)) {
				found = append(found, fmt.Sprintf("partition %d of topic %s is offline: %s", p.Partition, t.Topic, whyOffline(p)))
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	if len(found) > offlineNamedMax {
		found = append(found[:offlineNamedMax], fmt.Sprintf("%d more partitions are offline", len(found)-offlineNamedMax))
	}
	return Explain(kerr.LeaderNotAvailable, strings.Join(found, "; "))
}

func whyOffline(p kadm.PartitionDetail) string {
	list := func(nodes []int32) string {
		return strings.ReplaceAll(strings.Trim(fmt.Sprint(slices.Sorted(slices.Values(nodes))), "[]"), " ", ", ")
	}
	switch len(p.OfflineReplicas) {
	case 0:
		return "no leader is elected among nodes " + list(p.Replicas)
	case 1:
		return "node " + list(p.OfflineReplicas) + " is down"
	}
	return "nodes " + list(p.OfflineReplicas) + " are down"
}
