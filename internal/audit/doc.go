// Package audit keeps the log of who did what: one line of JSON an event, in a file or in a
// replicated topic.
//
//	Record ─▶ queue ─▶ Run ─▶ Sink: FileSink, or TopicSink ─▶ the topic's leader
//
// No request waits for the log. The queue is bounded, each class of events has room of its own
// there, and the log has a line for what was dropped. A write that fails is repeated, so a line
// may be there twice.
//
// Run does all the writing, and sleeps while nothing happens. Log.mu is a leaf.
package audit
