// Package produce serves Produce requests, versions 0 to 13.
//
// Each partition is checked and appended separately, so the failure of one does not affect the others. With acks=all
// the response waits until the high watermark has passed each batch, which with flush.messages=1 means that it is
// synced. With acks=1 it is sent after the write. With acks=0 there is none, and a failure closes the connection, as
// clients expect.
//
// The package has no locks or goroutines. Everything runs on the connection's goroutine, and transactional batches are
// appended under a transactions.Guard.
package produce
