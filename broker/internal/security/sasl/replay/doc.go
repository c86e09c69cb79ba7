// Package replay remembers the Kerberos authenticators that a broker has accepted, so that a recorded login cannot be
// sent again, on any listener or after a restart.
//
// A [Cache] refuses an authenticator that it has, or whose time is not after its floor. Whenever it forgets one, it
// raises the floor to that one's time, so neither a clock that goes back nor a larger clockskew lets it in again.
//
// A login waits until its entry is synced to a journal in a log directory; concurrent logins share a sync. A journal
// that could not be written is emptied, and a damaged or empty journal raises the floor to the time of the next start.
// So logins go on while the disk is full. If it stalls or fails altogether, they get [ErrNotSaved].
//
// Cache.mu is the only lock, and is not held over a write. One goroutine runs while there are entries to write.
package replay
