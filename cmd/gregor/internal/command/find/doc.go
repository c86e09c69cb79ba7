// Package find implements "gregor topic find", which has the brokers look for records by key, text, JSON field or
// header. It asks for one step of the search after the other, so a search ends on the brokers within a second of the
// command.
//
// It also implements "gregor topic erase", which is such a search followed by tombstones.
package find
