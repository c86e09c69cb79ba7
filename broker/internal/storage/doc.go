// Package storage is the area that looks after the logs of a broker and the disks that hold them. The logs themselves
// are in package gregor/log. See docs/design/storage.md.
//
// Start with the work that goes on while the broker runs:
//
//	maintenance  timed syncs, retention and compaction
//	diskspace    stops producers before a disk is full, and deletes to make room
//	outlook      forecasts where each disk will level off, or when it will be full
//	logdirapi    the requests that describe log directories and move partitions between them
//
// These read logs, and write files of their own:
//
//	committed         reads a local log as a consumer would see it
//	keyindex          the index for lookup by key
//	copier            schedules the copies of the archive and of tiered storage
//	archive           the format of archived segments
//	archive/archiver  copies expired segments to the archive, and tells retention what it must keep
//
// These look at the directories before a start:
//
//	metadatadir  finds the embedded metadata, and rejects it if it is outdated or was moved
//	metamove     copies the metadata from one tree to another, in steps that survive a crash
//	handover     tells whether gregor or Apache Kafka last ran on them
//	temporary    makes one that is never synced, and is deleted when the broker stops
//
// Package integration tests all of these in running brokers.
package storage
