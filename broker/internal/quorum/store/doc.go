// Package store keeps a node's part of the built-in quorum on disk. Every function takes the metadata directory, in
// which the quorum has this one:
//
//	gregor-quorum/
//	    identity.json   the quorum and the member
//	    raft.db         raft's log, term and vote (raft-boltdb)
//	    snapshots/      the newest snapshot (raft's FileSnapshotStore)
//	    original        when raft.db was created, which tells the directory from a copy of it
//	    revision        the last transaction of raft.db, which tells that file from an older copy of it
//	    frozen          where the metadata has moved, if it has
//
// The directory appears and disappears by a rename, so a crash leaves all of it or none. A member that has forgotten an
// entry or a vote could break raft's guarantees, so [Open] reads everything and refuses a directory that lacks a part.
//
// Raft panics when it cannot store its term or read a committed entry. A [Store] keeps both errors from it, and reports
// what is final on [Store.Failed].
//
// Locks, in this order:
//   - The lock that bbolt takes on raft.db keeps other processes out while a Store is open.
//   - database.write is held for one change of raft.db, including its sync. Readers do not take it.
//
// The package starts no goroutines.
package store
