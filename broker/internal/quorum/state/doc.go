// Package state is the state machine of the built-in quorum: the metadata tree in memory, and the sessions that own its
// ephemeral nodes. It knows no raft, file or clock, so machines that apply the same entries are equal.
//
// [BeginSession], [EndSession] and [Multi] encode the entries, and [Machine.Apply] applies them. The tree behaves as
// [meta.Local] does, with the same errors. A node's birth is the index of the entry that created it.
//
// The tree is immutable: a change copies the path from the root and shares the rest. A Multi that fails leaves nothing
// to undo, and a [Snapshot] is a pointer to the root.
//
// Entries and snapshots are stored, so every later release must read them. Each begins with the version of its format.
//
// Locks, in this order:
//   - Machine.write is held for a whole change.
//   - Machine.mu is held to read or publish the result, so readers do not wait for a large change.
//
// The package starts no goroutines.
package state
