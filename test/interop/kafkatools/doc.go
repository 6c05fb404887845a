// Package kafkatools runs the command-line tools of the newest and of older Kafka releases against one node. It then
// reads the stopped node's files with kafka-dump-log, and checks what the node serves after a restart.
package kafkatools
