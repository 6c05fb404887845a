// Command test runs the tests and measurements that drive broker processes from outside: with real clients, under faults,
// and under load. Anything that installs programs, takes minutes or needs a quiet machine is here rather than in go test.
// Without arguments it lists its subcommands.
//
//	go run ./test interop -suite kcat
package main
