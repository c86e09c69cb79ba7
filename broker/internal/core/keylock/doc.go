// Package keylock provides one lock for each key, so that changes of one group or user wait for each other and for
// nothing else. These locks may be held over metadata I/O.
package keylock
