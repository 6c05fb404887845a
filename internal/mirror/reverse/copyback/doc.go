// Package copyback copies what was written to chronik since a promotion back to Apache Kafka, by Produce requests.
//
// Kafka assigns offsets itself, and takes neither markers nor batches with gaps. So committed records are written as
// plain ones, and each offset between them (a marker, an aborted or a compacted record) is filled with the marker of an
// empty transaction, which no consumer sees. No transaction ever holds a record, so none can lose one by timing out.
// Where Kafka's log is too long already, or too much would have to be filled, records get other offsets, and groups'
// offsets are translated.
//
// Invariants, for each partition:
//
//  1. A batch is in the journal, a topic on chronik, before it is sent. The next one is entered only after Kafka's
//     answer, so only the last entry is in doubt.
//  2. That doubt is settled by looking for the batch's producer id and sequence number in Kafka's log. If it is not there,
//     it is sent again with the same ones, so that Kafka drops it should the first attempt still arrive.
//  3. The journal has the offset that Kafka has assigned to each record. Translation uses nothing else.
//
// A Copier belongs to one goroutine. No goroutine outlives the call that starts it.
package copyback
