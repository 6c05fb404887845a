// Package interop tests chronik with Apache Kafka's tools and with the Java, librdkafka, Python,
// JavaScript and Go clients. It installs them in a cache directory, starts brokers on loopback (or
// uses running ones), reports each check, and ends with a count. Nothing is skipped: what cannot be
// installed or started fails.
//
// A suite is a list of checks that run in order. Suites run concurrently, each with its own topic and
// group names, in the stages that suites.go lists: against one node, against that node's files after
// it has stopped, against a shared cluster of three, and against nodes that the suite starts itself.
// Checks that change the shared node's settings, or describe all its topics, belong in a suite's runAlone.
//
// This package has the command line, the table of suites and the stages. The suites are in the packages below it, one for
// each subject, and are written with the package harness. To add a suite, export its run function and add a row to the table.
//
// -long makes suites run longer, and -kafka runs transactions, streams, connect, consumers, shares and
// security against Apache Kafka. Checks of Kafka's behavior must pass on Kafka: one that fails there is wrong.
//
// Brokers run as processes. Of their code the suites call only the authorizer, the assignors and the object stores.
package interop
