// Package clientmetrics receives the metrics of clients (KIP-714). A client pushes them if a subscription, a resource
// of type CLIENT_METRICS, matches it. The broker exports each client's last values with its own, as gregor_client_*.
//
// Lock order:
//
//   - the locks of package configsync
//   - Receiver.mu
//
// Receiver.inflating is independent of these. The package starts no goroutines.
package clientmetrics
