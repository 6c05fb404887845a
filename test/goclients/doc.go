// Package goclients tests sarama and kafka-go with every codec and kind of login. The same tests for franz-go, which
// chronik itself depends on, are in internal/node/nodetest. Restarts and failures are left to the client matrix.
package goclients
