// Package produce serves Produce requests, versions 0 to 13.
//
// Each partition is checked and appended separately, so the failure of one does not affect the others. With acks=all
// the response waits until each batch is committed: the high watermark has passed it under the leadership that wrote
// it. With flush.messages=1 that means that it is synced on every replica in the ISR. With acks=1 the response is sent
// after the write, unless leadership is about to move. With acks=0 there is none, and a failure closes the connection,
// as clients expect.
//
// An acks=all batch is appended without waking the committer. The connection commits once for all requests that it has
// received; see wire.Deferred.
//
// The package has no locks or goroutines. Everything but a wire.Precheck runs on the connection's goroutine, and
// transactional batches are appended under a txncoord.Guard.
package produce
