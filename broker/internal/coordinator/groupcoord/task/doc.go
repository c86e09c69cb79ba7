// Package task has the tasks of a streams group, and decides which member runs each. A task is one partition of a
// subtopology. It is active on one member. If it has state, other processes can keep a copy of that: a standby task in
// case the owner fails, or a warm-up task before they take it over.
//
// [Assign] is the sticky assignor. It is deterministic and does no I/O.
package task
