// Package spare holds back a little disk space in each log directory, for a stop and the steps that free more.
//
// Deleting needs room first: for a new segment, a checkpoint or a change of the metadata. The watermarks keep producers
// from taking that room, but not other programs. XFS then creates no file, and btrfs does not even overwrite one.
//
// The space is allocated beyond the end of the directory's lock file, so no file is added and no content changes. It
// stays while the broker is down. A start truncates the lock file, and so can use the space too.
//
// Locks:
//   - flock of the log directory: held while the space is taken or lent, and so over the step that uses it
package spare
