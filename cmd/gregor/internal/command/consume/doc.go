// Package consume implements `gregor consume`. Its [Reader], which other commands also use, reads a range of
// topics alone or in a group, and commits or acknowledges only records that have been written out.
//
// The package has one lock, that of cursors. Nothing else is called while it is held.
package consume
