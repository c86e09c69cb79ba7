// Package reloadsocket carries a reload request from `gregor config reload` to `gregor serve`, and the result back.
//
// The two meet at a Unix socket that is named after the broker's process. Each connection is one request with one
// JSON response, so results cannot be stale or reach the wrong caller. Nothing is written to the data directory: a
// reload works when its disk is full. The kernel's peer credentials give the same rule as for SIGHUP, that the caller
// is root or the broker's user, and let the caller verify which process answers.
//
// A Server owns one goroutine, which Close ends.
package reloadsocket
