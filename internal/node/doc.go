// Package node is the folder for the broker process: its listeners, its request handlers and its wiring.
//
//   - server has connections, the memory budget and ordered replies; it knows only a Handler.
//   - api is that handler: one file per API key, and table.go, from which ApiVersions is computed.
//   - audit, change and timeline record who did what, and since when something is down.
//   - registry serves the Schema Registry's API, with its rights, from the leader of its topic.
//   - validate checks produced records against their schemas, for topics that ask for it.
//   - telemetry receives the metrics that clients push.
//   - adopt converts a stopped Kafka's data directories, and forms a cluster from them at the first start.
//   - metrics and admin are the admin listener; config is the only reader of flags, environment and configuration files.
//   - httpapi is the listener at http.addr, with its logins; httpserver is what it has in common with the admin listener.
//   - broker is the composition root: it builds the components, starts them in order and stops them in reverse.
//
// # Rules that look optional and are not
//
// A connection has two goroutines, and a request has none. The reader appends and the writer waits. Appending in the
// writer would tie the order of pipelined batches to the speed of an fsync; waiting in the reader would end pipelining.
//
// An unknown error in a produce is KAFKA_STORAGE_ERROR, never UNKNOWN_SERVER_ERROR. The Java producer does not retry the
// latter, and if the batch is in the log after all, the application's own retry duplicates it.
//
// A fetch starts watching its partitions and then reads again. Records that arrive between the first read and the watch
// would otherwise wake nobody.
//
// End of file does not close a connection with requests in flight, because the client may have closed only its sending
// side. They are answered for up to ten seconds.
//
// Nobody closes a tls.Conn: it would first send close_notify, under the caller's locks, to a client that may not read.
// The transport is closed instead, after the connection's own goroutine has tried close_notify for a quarter of a second.
//
// The package itself has no code.
package node
