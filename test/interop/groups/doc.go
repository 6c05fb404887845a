// Package groups checks consumer groups (KIP-848) and share groups (KIP-932) with several clients and Kafka's group
// tools, while members and nodes are killed. The upgrade suite uses Fixture and Group to keep groups running during an
// upgrade.
package groups
