// Package model is the state of the schema registry, and its records in Confluent's format. It does no I/O and parses
// no schema.
//
// A [State] changes only through [State.Apply]. The methods that plan a change return records, which the caller stores
// and then applies. So the state after a change is the state that the next leader loads. Planned records also leave
// the same state whether or not the log is compacted.
//
// Subjects are in the form that [Qualify] returns: ":.name:subject", or the bare subject in the default context.
//
// Locks: State.mu is a leaf. The caller keeps Apply from running between a plan and the write of its records.
package model
