package model

import "strings"

// OwnRetention reports whether the mirror's topics have a retention of their own. Their log start offsets are then
// independent of the source's, and may be lower or higher. That holds for DeleteRecords at the source too, which a
// consumer cannot tell from retention.
func (s *MirrorSpec) OwnRetention() bool {
	return s.Settings["retention.ms"] != "" || s.Settings["retention.bytes"] != "" || s.Settings["cleanup.policy"] != ""
}

// UncheckedNotice begins the Notice of a partition whose log may have keys that the source has deleted. It is stored in
// the metadata, so it must not change.
const UncheckedNotice = "the source has compacted records before they were copied, and the copy is not yet checked for deleted keys. "

// Unchecked reports whether the log may lack tombstones, and has yet to be compared with the source's.
func (l *MirroredLog) Unchecked() bool { return strings.HasPrefix(l.Notice, UncheckedNotice) }

// Losses returns the part of Notice that reports truncations and skipped gaps.
func (l *MirroredLog) Losses() string { return strings.TrimPrefix(l.Notice, UncheckedNotice) }
