// Package fetch serves Fetch, versions 0 to 18.
//
//   - A response consists of ranges of segment files, cut at the high watermark and at the limits of the request. The
//     first partition with data returns at least one whole batch (KIP-74). Partitions are served in request order, or
//     in session order.
//   - With too few bytes, the request watches its partitions until min_bytes are available, an error occurs, a
//     partition reaches its own limit or the end of an older segment, or max_wait passes.
//   - A fetch that reaches the end of a partition first waits for the sync of acknowledged records (package
//     syncbarrier).
//   - Versions 0 to 3 get older message formats. Version 7 adds sessions (KIP-227, package fetchsession), version 12
//     detects diverging logs, and version 13 names topics by id.
//
// A fetch runs on its connection's goroutine. The package has no locks and starts no goroutines.
package fetch
