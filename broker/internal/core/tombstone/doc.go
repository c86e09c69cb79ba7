// Package tombstone records the topics that were deleted without one of the brokers that had replicas of them.
//
// The controller writes a tombstone for that broker before it removes the topic from the metadata. The broker deletes
// the directories that have the tombstone's topic id, and then removes the tombstone. A topic that the metadata merely
// lacks proves nothing, because the metadata may have been restored or the directory brought by hand.
//
// The package has no locks and no goroutines.
package tombstone
