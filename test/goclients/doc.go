// Package goclients tests sarama and kafka-go against nodes in the test process. The same tests for franz-go, which
// chronik itself depends on, are in internal/node/nodetest. It has only tests.
package goclients
