// Package transactions checks exactly-once processing with transactional clients and Kafka Connect, while clients and
// nodes are killed.
package transactions
