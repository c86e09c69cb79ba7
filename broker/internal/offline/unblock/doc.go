// Package unblock is gregor repair for a stopped node. It lists what keeps the node from starting and what the node
// has set aside, and carries out a person's choice.
//
// Each obstacle is found by the check that a start makes, so a sound node has no choice that gives anything up. No
// choice deletes a file: it renames it to a name that package setaside lists.
package unblock
