// Package skipped describes the offsets that a log skips when it may have lost its end.
//
// An empty batch spans them, and a second one ends a range that is too wide for one. The range begins a segment, and
// compaction keeps it so. The log can then go on starting at the range when all records before it are deleted; see
// [Ranges.StartFor] and docs/design/lost-records.md.
package skipped
