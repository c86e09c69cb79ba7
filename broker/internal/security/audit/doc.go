// Package audit records who logged in, who failed to, who was denied what, and who changed users, tokens or ACLs. It
// writes to a logger of its own, counts for the metrics, and remembers the latest denials. A nil [Log] records nothing.
//
// Anyone who can connect can cause logins, failed logins and denials, so these are limited, each kind by itself: the
// same event is written once a minute with the number of repeats, and at most 1,000 lines are written in a minute.
// Half of them are kept for the principals and hosts that have caused few. All changes are written. What a client has
// chosen is cut to 256 bytes and is only ever the value of an attribute, which the log handler quotes.
//
// Each kind has one leaf lock, which is not held while a line is written. The package has no goroutines.
package audit
