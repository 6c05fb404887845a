// Package rawkafka sends single Kafka requests over a connection. Unlike a client library, it does not negotiate versions
// or retry, so a check sees exactly what a broker responds.
package rawkafka
