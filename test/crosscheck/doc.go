// Package crosscheck tests chronik's own Avro, JSON Schema, SCRAM and PKCS#12 code against independent implementations.
// It has only tests.
package crosscheck
