// Package fetch reads a partition with single Fetch requests. Unlike a consumer, it tells how far it has come where
// offsets have no records, so a command can tell the end of a range from a broker that is slow.
package fetch
