// Package inflight decides which records of one partition the members of one share group get
// (KIP-932). It is a pure state machine that lives on the partition's leader for one leader epoch.
//
//	available ──Acquire──▶ acquired ──accept──────────────────────────▶ acknowledged
//	    ▲                   │    └─reject, or released at the limit─▶ archiving ─▶ archived
//	    ├─release, expiry───┤
//	    └─due─── waiting ◀──┘ the same, if the group has a back-off
//
// A shell drives a Window like this:
//
//  1. It reads the stored state, which fences earlier leaders, and calls New.
//  2. For a fetch it calls LogStartsAt and Next. If the log has records there and Confirm agrees,
//     it reads them and calls Acquire.
//  3. It answers Acknowledge once the ticket is Committed, and not before HoldAcksUntil.
//  4. After every event it stores what Unwritten returns, and calls Written when that is
//     committed. It repeats a write that fails. It drops the Window if a write is fenced.
//  5. It sends Letters to the dead-letter topic and calls Archive. It calls Expire at Deadline.
//
// Changes take effect at once and are never rolled back, so fetches continue during a write. A leader that crashes
// loses only changes that no client was told of.
package inflight
