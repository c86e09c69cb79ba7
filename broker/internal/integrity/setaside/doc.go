// Package setaside marks partition directories that are set aside although no other replica is known to have their
// records, and reports them for as long as they exist. A damaged replica that is copied again gets no such mark.
//
// Report.mu is never held over I/O, so that a health check never waits for a disk.
package setaside
