package cluster

import "fmt"

// ChronikRacks prepares chronik nodes in three racks, without starting them. Nodes 1 to 3 are the voters, one in each rack, and
// the others join them.
func ChronikRacks(server string, size int) (*Cluster, error) {
	return newCluster("chronik", size, localhost, func(s Spec) (*Node, error) {
		s.Settings = []string{fmt.Sprint("broker.rack=rack-", RackOf(s.ID))}
		otherVoters := Size
		s.Bootstrap = s.ID <= Size
		if s.Bootstrap {
			otherVoters--
		}
		s.Peers = s.Peers[:otherVoters]
		return ChronikNode(server, s), nil
	})
}

// RackOf returns the rack of a node of ChronikRacks: 1, 2 or 3.
func RackOf(id int) int { return (id-1)%Size + 1 }
