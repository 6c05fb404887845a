// Package observer checks that producers, consumers and group members get only answers that Apache Kafka can give. Clients are
// tested against Kafka, and mishandle others even if the protocol allows them.
//
// It reads the bytes of plaintext connections, so a broker needs no hook. codes.go has Kafka's error codes, shapes.go the other
// rules, and kept.go the differences that stay. Admin APIs, and requests with chronik's tagged fields, are not checked.
package observer
