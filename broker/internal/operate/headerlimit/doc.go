// Package headerlimit bounds the memory that the headers of HTTP requests take on all connections of a listener.
//
// net/http reads the header before any handler runs, and limits only its size on one connection. Here each request has
// an allowance that ordinary ones stay within. Bytes beyond it come from a budget, and when that is used up the
// connection is closed. Nothing waits, so large headers hinder only other large headers.
//
// Locks: conn.mu, then listener.mu.
package headerlimit
