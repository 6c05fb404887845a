// Package adopt converts the directories of a stopped Kafka broker into those of a chronik node, without copying the
// logs (ADR 38). Check is a dry run, Run adopts, Undo rolls back, and Finish deletes Kafka's original files.
//
// The package works on one machine, and except for Finish while no node runs. Run ends by writing an inventory of the
// machine. Decisions that need the inventories of all brokers are made later: see package firststart.
//
// # Order of effects
//
// Each directory's meta.properties records its datadir.Stage. Run completes each step durably in all directories before
// it begins the next:
//
//  1. Kafka's meta.properties is hard-linked into .kafka, and replaced by one with the stage Moving. The directory
//     with KRaft's metadata log comes first, because without that directory Kafka neither starts nor formats.
//  2. Kafka's other entries are renamed into .kafka. The stage becomes Building.
//  3. chronik's files from an interrupted run are removed. The partition directories, with hard links to Kafka's
//     segments, and the offset files are created, and one sync of the file system makes them durable. The inventory
//     is written.
//  4. The log directories get new ids and the stage Adopted, the data directory last. Only now can a node start.
//
// Undo goes through the same stages backwards. A stage describes the state of the files, and not the direction of the
// work, so either Run or Undo can continue after a crash.
//
// Invariants:
//
//   - Kafka's files are never written, and only Finish removes them.
//   - Undo never sees a partly deleted .kafka. Finish renames that directory first, and a lock file in it keeps Undo
//     and Finish from running concurrently.
//   - Entries that belong to neither program, such as lost+found, stay where they are.
//
// Run inspects and links several partitions at a time, and waits for those goroutines.
package adopt
