// Package mirrorlog is the contract between package log and the broker for a leader that copies its records from
// another cluster. Log.Mirror returns its entry point. See docs/design/mirror.md.
package mirrorlog
