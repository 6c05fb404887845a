// Package schemas checks the Schema Registry with Confluent's serializers and registry clients, which read each other's
// records. The avro suite compares chronik's handling of schemas with that of Apache Avro's Java library.
package schemas
