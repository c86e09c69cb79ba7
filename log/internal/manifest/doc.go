// Package manifest stores what a log directory should hold, with checksums, which Kafka's own files lack.
//
// The file is a journal. A commit appends the entries that have changed, and the file is written anew when it has
// doubled. An incomplete commit at its end is ignored.
//
// The manifest is true only while no other broker has used the directory, since Kafka and older releases delete,
// compact and truncate without updating it. A seal shows that: a directory that is named like a deleted partition.
// Older releases remove it when they start, and Kafka puts a segment into it and removes it later. The seal holds one
// empty file, named after the last synced commit, so a manifest that is shortened or outdated is not believed either.
//
// A Manifest is not safe for concurrent use.
package manifest
