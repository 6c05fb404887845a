// Package dropin holds the bring suite, which checks chronik as a drop-in replacement for Kafka. It starts chronik with
// Kafka's configuration files and environment variables, and runs operator procedures and failures.
package dropin
