// Package repair replaces the damaged segments of a node's logs with what the other replicas have (ADR 11).
//
//	storage   notes that a segment is damaged, and goes on serving the others
//	repair    seals the segment, and reads it again: a read error may have passed
//	repair    collects its batches piece by piece: from the damaged file, another replica, or the object store
//	storage   swaps the replacement in, and sets the damaged file aside
//
// decide.go says what happens at an offset that the damaged file lacks, rebuild.go carries that out, sources.go asks and answers, and
// service.go schedules the attempts. The replica keeps its role throughout.
//
// Service.Run has one goroutine for each disk, which sleeps while nothing is damaged. Service.mu is a leaf.
package repair
