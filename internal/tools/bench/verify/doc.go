// Package verify reads topics back, and checks that the acknowledged records are in them. There are three levels of detail:
//
//   - A Ledger keeps one bit for each record, so it suits a load at full speed. ReadBack compares it with the topic.
//   - A History keeps the offset and time of each acknowledgement, and also checks the records' positions and order.
//   - ReadTopics passes each record to the caller, for contents that only the caller knows.
//
// A History is safe for concurrent use, and a Page belongs to one sender. Nothing else may be used concurrently.
package verify
