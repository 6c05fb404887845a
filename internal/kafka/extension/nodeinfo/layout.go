package nodeinfo

// Layout is one node's view of the cluster's metadata, with the times at which it changed. A node that is cut off from
// the cluster still reports it, although it refuses Metadata requests.
type Layout struct {
	ClusterID string  `json:"cluster_id"`
	Nodes     []Node  `json:"nodes"`  // by id
	Topics    []Topic `json:"topics"` // by name
	Quorum    *Quorum `json:"quorum,omitempty"`
	// Hidden counts the topics that the client may not describe; it is 0 in a Limited report.
	Hidden int `json:"hidden,omitempty"`
}

// Since is when a state began. The zero value is for a state that does not hold, or an unknown time.
type Since struct {
	Time int64 `json:"time"`
	// OrEarlier is set if the state already held when the node first looked.
	OrEarlier bool `json:"or_earlier,omitempty"`
}

// Node is a registered broker.
type Node struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Rack    string `json:"rack"`
	Fenced  bool   `json:"fenced"`
	// ControllerOnly is set for a dedicated controller. It has no Address, and cannot be asked for a report.
	ControllerOnly bool `json:"controller_only,omitempty"`
	// Cordoned nodes get no new partitions.
	Cordoned bool `json:"cordoned,omitempty"`
	// Since is when it was last fenced or unfenced.
	Since Since `json:"since,omitzero"`
}

// Topic is a topic with its partitions, ordered by index.
type Topic struct {
	Name     string `json:"name"`
	ID       string `json:"id"`
	Internal bool   `json:"internal,omitempty"`
	// Tiered is set if the topic's records are copied to the object store, or some are there.
	Tiered bool `json:"tiered,omitempty"`
	// WasTiered is set if the topic has ever had a remote log. Restore points may still have its records.
	WasTiered bool `json:"was_tiered,omitempty"`
	// Mirror is nil unless the topic belongs to a mirror.
	Mirror *Mirror `json:"mirror,omitempty"`
	// WasMirrored is set if the topic has ever belonged to one. It then remembers DeleteRecords for the other side.
	WasMirrored bool `json:"was_mirrored,omitempty"`
	// MinISR is min.insync.replicas; 0 without DESCRIBE_CONFIGS on the topic.
	MinISR     int         `json:"min_isr"`
	Partitions []Partition `json:"partitions"`
}

// Partition describes a partition's replicas.
type Partition struct {
	Leader   int32   `json:"leader"`
	Replicas []int32 `json:"replicas"`
	// ISR leaves out members that may have lost data. Lost lists those.
	ISR      []int32 `json:"isr"`
	Lost     []int32 `json:"lost,omitempty"`
	Adding   []int32 `json:"adding,omitempty"`
	Removing []int32 `json:"removing,omitempty"`
	// UnderMinISR is set if the partition has a leader and refuses acks=all. It is reported even if MinISR is withheld.
	UnderMinISR bool `json:"under_min_isr,omitempty"`
	Marks
}

// Marks are the times at which a partition's state changed.
type Marks struct {
	Offline   Since `json:"offline,omitzero"`
	OutOfSync Since `json:"out_of_sync,omitzero"`
	Moving    Since `json:"moving,omitzero"`
	// Shrunk is when the ISR of an under-replicated partition last shrank.
	Shrunk int64 `json:"shrunk,omitempty"`
	// Elected is when the leader was elected, if the node saw the election.
	Elected int64 `json:"elected,omitempty"`
}

// Quorum is what a node knows of the metadata quorum without asking another.
type Quorum struct {
	Leader int32   `json:"leader"` // -1: none
	Voters []int32 `json:"voters"`
	// Heard is when a controller last answered a heartbeat; 0 for never.
	Heard int64 `json:"heard"`
	// Dropouts lists the nodes that stopped serving, and Controllers the nodes that were elected controller.
	Dropouts    []Event `json:"dropouts,omitempty"`
	Controllers []Event `json:"controllers,omitempty"`
}

// Event is a node and a time.
type Event struct {
	Node int32 `json:"node"`
	Time int64 `json:"time"`
}

// Mirror is the mirror that a topic belongs to. Phase is the text of a model.MirrorPhase.
type Mirror struct {
	Name     string `json:"name"`
	Phase    string `json:"phase"`
	ReadOnly bool   `json:"read_only"`
}
