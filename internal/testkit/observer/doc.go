// Package observer checks that producers, consumers and group members get only answers that Apache Kafka can give. Clients are
// tested against Kafka, and mishandle others even if the protocol allows them.
//
// It reads the bytes of plaintext connections, so a broker needs no hook. codes.go has Kafka's error codes and the differences that
// stay, and shapes.go the other rules. Admin APIs, and requests with chronik's tagged fields, are not checked.
package observer
