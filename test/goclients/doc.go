// Package goclients tests sarama and kafka-go against nodes in the test process. The same tests for franz-go, which
// chronik itself depends on, are in package brokertest. It has only tests.
package goclients
