// Package embedding has the manual's test, and shows chroniktest with sarama and kafka-go. These tests are not beside chroniktest,
// whose users would otherwise inherit our versions of both clients.
package embedding
