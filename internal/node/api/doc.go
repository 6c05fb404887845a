// Package api handles Kafka's requests. Each API key has one file, named by its number. table.go lists all APIs, and
// ApiVersions is computed from that list.
//
// A handler only translates: requests from kmsg to the types of the layers below, and their errors to Kafka's codes
// (errors.go). It makes no decisions about logs, metadata or groups. Handler owns no goroutine. Fetch sessions,
// counters and the memory budget have their own locks, and no lock is held while a request waits. The lock of the
// fetch sessions is taken before a partition's.
//
// A request passes login.go on a SASL listener, then quotas.go and authorize.go, and only then
// reaches its handler. The table has the rights that each API asks for.
//
// The header of each API's file says where chronik differs from Kafka. habits.go has all answers that depend on a client's name.
package api
