// Package consume implements `gregor consume`. Its [Reader], which `gregor perf consume` also uses, reads a range of
// a topic alone or in a group, and commits or acknowledges only records that have been written out.
//
// The package has one lock, that of cursors. Nothing else is called while it is held.
package consume
