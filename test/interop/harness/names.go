package harness

// NoRebalanceDelay is the setting with which a new group rebalances at once, without waiting for more members.
const NoRebalanceDelay = "group.initial.rebalance.delay.ms=0"

// SchemasTopic is the internal topic of the Schema Registry.
const SchemasTopic = "__schemas"

// StandardAuthorizer is the value of authorizer.class.name that enables ACLs.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// ClusterSecret is the setting with which the nodes of a cluster with logins or ACLs prove themselves to each other.
const ClusterSecret = "cluster.secret=known to the nodes of a suite"
