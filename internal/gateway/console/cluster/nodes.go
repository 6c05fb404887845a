package cluster

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

type node struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Rack    string `json:"rack"`
	// State is survey.Up, Down or Unreachable, and Role is one of the client.Role constants.
	State    string  `json:"state"`
	Role     *string `json:"role"`
	Cordoned bool    `json:"cordoned"`
	// ControllerOnly is set for a dedicated controller, which has no Address and no Machine.
	ControllerOnly bool            `json:"controller_only,omitempty"`
	DownSince      *nodeinfo.Since `json:"down_since"`
	Replicas       int             `json:"replicas"`
	Leaders        int             `json:"leaders"`
	OutOfSync      int             `json:"out_of_sync"`
	// Leaving counts the replicas that are being moved off the node, and Coming those that are being moved to it.
	Leaving int               `json:"leaving"`
	Coming  int               `json:"coming"`
	Machine *nodeinfo.Machine `json:"machine"`
}

// nodes returns all nodes with their states, roles and replica counts, sorted by id.
func (v *view) nodes() []*node {
	all := make(map[int32]*node)
	of := func(id int32) *node {
		if all[id] == nil { // a replica's node may no longer be registered
			all[id] = &node{ID: id, State: survey.Down}
		}
		return all[id]
	}
	for _, surveyed := range v.surveyed.Nodes {
		n := of(surveyed.ID)
		n.Address, n.Rack, n.State, n.DownSince = surveyed.Address, surveyed.Rack, surveyed.State, known(v.downSince[n.ID])
		n.ControllerOnly = surveyed.ControllerOnly
		if surveyed.Role != "" {
			n.Role = &surveyed.Role
		}
		if surveyed.Report != nil {
			n.Machine = surveyed.Report.Machine
		}
	}
	for _, described := range v.described.Layout.Nodes {
		of(described.ID).Cordoned = described.Cordoned
	}
	for _, p := range v.partitions {
		if p.Leader != nil {
			of(*p.Leader).Leaders++
		}
		for _, id := range p.Replicas {
			of(id).Replicas++
			if slices.Contains(p.Removing, id) {
				of(id).Leaving++
			} else if slices.Contains(p.Adding, id) {
				of(id).Coming++
			}
			if !slices.Contains(p.InSync, id) && !slices.Contains(p.Adding, id) {
				of(id).OutOfSync++
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *node) int { return cmp.Compare(a.ID, b.ID) })
}
