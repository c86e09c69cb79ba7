// Package rejection finds out why a broker has rejected records.
//
// A Produce response has the broker's reason, but kgo passes on only the error code. Sending the records again to ask
// could write them, so a [Log] reads the responses as they pass through the client's connections.
//
// Log.mu and conn.mu are never held together, or over I/O.
package rejection
