package client

import (
	"context"
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/model"
)

// The roles of the quorum's members, as JSON has them.
const (
	RoleLeader  = "leader"
	RoleVoter   = "voter"
	RoleLearner = "learner"
)

// RoleName returns the manual's term for a role. It is one word, so that a table keeps its columns for awk.
func RoleName(role string) string {
	switch role {
	case RoleLeader:
		return "active-controller"
	case RoleLearner:
		return "non-voter"
	}
	return role
}

// Member is a node that replicates the metadata log. LogEnd and Lag are -1 if the leader does not know them.
type Member struct {
	Node      int32  `json:"node"`
	Role      string `json:"role"`
	LogEnd    int64  `json:"log_end"`
	Lag       int64  `json:"lag"`
	Directory string `json:"directory"`
}

// Members lists the voters, and then the non-voters.
func Members(q *Quorum) []Member {
	members := []Member{}
	for i, r := range slices.Concat(q.CurrentVoters, q.Observers) {
		m := Member{
			Node: r.ReplicaID, Role: RoleLearner, LogEnd: -1, Lag: -1,
			Directory: base64.RawURLEncoding.EncodeToString(r.ReplicaDirectoryID[:]),
		}
		if r.ReplicaID == q.LeaderID {
			m.Role = RoleLeader
		} else if i < len(q.CurrentVoters) {
			m.Role = RoleVoter
		}
		if r.LogEndOffset >= 0 {
			m.LogEnd, m.Lag = r.LogEndOffset, max(q.HighWatermark-r.LogEndOffset, 0)
		}
		members = append(members, m)
	}
	return members
}

// MemberTable returns a row of headings, and a row for each member.
func MemberTable(members []Member) [][]string {
	rows := [][]string{{"NODE", "ROLE", "LOG END", "LAG", "DIRECTORY"}}
	for _, m := range members {
		end, lag := "unknown", "unknown"
		if m.LogEnd >= 0 {
			end, lag = strconv.FormatInt(m.LogEnd, 10), strconv.FormatInt(m.Lag, 10)
		}
		rows = append(rows, []string{strconv.Itoa(int(m.Node)), m.Role, end, lag, m.Directory})
	}
	return rows
}

// MemberChange is a command that changes one node's membership of the quorum or the cluster.
type MemberChange struct {
	// Name is the command, and Flag the flag that selects the node, both as in Kafka's tools.
	Name, Flag string
	// Short is the one-line help. Done completes the success message "Node 3 ...".
	Short, Done string
	Apply       func(*Cluster, context.Context, model.NodeID) error
}

// MemberChanges lists the subcommands of "quorum" in chronik and chronik-server.
func MemberChanges() []MemberChange {
	return []MemberChange{
		{"add-controller", "controller-id", "Make a node a voter of the metadata quorum", "votes", (*Cluster).AddVoter},
		{"remove-controller", "controller-id", "Remove a node from the voters; it stays a broker", "is no longer a voter",
			(*Cluster).RemoveVoter},
		{"unregister-broker", "id", "Remove a node without replicas from the cluster", "is no longer in the cluster",
			(*Cluster).Unregister},
	}
}
