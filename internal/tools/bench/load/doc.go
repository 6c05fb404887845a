// Package load contains the clients of a benchmark: synchronous, asynchronous and transactional senders, and consumers. They
// use franz-go, and know the cluster only through the Kafka protocol. Asynchronous senders can use the producers of another
// program instead. The scenarios of test/measure use the same senders, often with a client of their own (Options.Producer)
// and with Hooks for single records.
//
// All times are durations since the run began. Run starts all goroutines and waits for them. Senders do not contend with
// each other: each has its own record, recorder and ledger page, and at a fixed rate one atomic addition assigns the next
// send time.
package load
