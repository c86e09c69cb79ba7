// Package mirrorlog is the contract between package log and the broker for a leader that copies its records from
// another cluster. It keeps that role out of the public API of the log. See docs/design/mirror.md.
package mirrorlog
