// Package producers is what one partition knows about its idempotent and transactional producers (KIP-98): which of their batches
// it has, and which of their transactions are open. From that it decides whether a batch is new, a retry or out of order, and how far
// read_committed consumers may read.
//
// It is pure. It has no file, clock or goroutine, and does not know the log. A storage.Log keeps a Table under its write lock, and
// the simulator keeps one beside its logs in memory. Only a Budget, which all tables of a node share, has a lock.
//
// # The state follows from the log
//
// A leader takes these steps for each append. Followers and recovery take only the third, for the same batches in the same order, so
// a new leader recognizes a retry of what the old one has appended.
//
//  1. Table.Check refuses the batch, or finds its original in the log, or lets it pass.
//  2. The caller writes the batch, after the abort marker of Table.LostMarker if there is one.
//  3. Table.Apply updates the producer's state.
//  4. Table.NoteAppended adds the little that is not in the batch (verify.go says why it need not be durable).
//
// A batch cannot be undone. After a truncation or a restart, the log decodes a snapshot (snapshot.go), and applies the later batches.
//
// # Idempotence
//
// A producer has an id and an epoch, and numbers its records in each partition from 0. The table has its epoch, and the sequence
// numbers and offsets of its last five batches: its window. For example, producer 7 sends to an empty log:
//
//	epoch  sequences  answer
//	0      0-2        appended at offsets 0-2
//	0      3-4        appended at offsets 3-4, but the response is lost
//	0      3-4        a retry: nothing is written, and the Original is at offsets 3-4
//	0      7          ErrOutOfOrderSequence, because 5 and 6 are missing
//	1      0          appended at offset 5: a new epoch begins with 0, and empties the window
//	0      5          ErrProducerFenced, because the epoch is old
//
// The table sees only numbers. Before a log acknowledges a retry, it compares the records (storage's retries.go).
//
// # Transactions
//
// A producer's first transactional batch opens a transaction here, once its coordinator has confirmed it (verify.go). The coordinator's
// commit or abort marker ends it, unless the marker is a late copy of an earlier one (markers.go). The last stable offset is where the
// oldest undecided transaction begins. A transaction is undecided until its marker is below the high watermark, because a new leader
// may lack a later marker. For example:
//
//	offset  batch                 open afterwards        last stable offset once the batch is committed
//	10      data of producer 7    7 from 10              10
//	11      data of producer 8    7 from 10, 8 from 11   10
//	12      abort marker of 7     8 from 11              11, but 10 while the high watermark is 12
//	13      commit marker of 8    none                   14
//
// For the marker at 12, Apply returns "producer 7 aborted 10 to 12". The log adds that to its transaction index, from which
// consumers learn what to skip.
//
// # Forgetting
//
// Every short-lived client leaves a state behind, so states expire (expiry.go), and a Budget bounds their memory (budget.go). A
// producer that the table does not know may therefore be an old one; unknown.go says when its batch is accepted.
package producers
