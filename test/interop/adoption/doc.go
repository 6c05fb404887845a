// Package adoption holds the adopt suite. It stops Kafka 4.4 and 3.9 under running clients, lets chronik adopt their
// directories, and gives the directories back: twenty times, or twice with -ci.
package adoption
