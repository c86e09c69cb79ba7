// Package fetcher copies the mirror partitions that this broker leads from their source, and ends them at a stop. See
// docs/design/mirror.md.
//
// The log end is the only progress. Nothing here removes a committed record or writes metadata: the controller asks for
// a [Manager.Report], and stores failures, points and forks.
//
// A partition belongs to one goroutine at a time:
//   - The Manager's confirms the topic's state with the metadata, and carries out a stop. It begins with the
//     first mirror topic.
//   - A router, one for each link, finds the partition's leader at the source.
//   - A fetcher, one for each link and source broker, compares the last batch and then appends. After any error it
//     returns the partition to the router, so every new attempt begins with the checks.
//
// Locks: Manager.mu, Manager.converting, partition.mu and queue.mu are leaves.
package fetcher
