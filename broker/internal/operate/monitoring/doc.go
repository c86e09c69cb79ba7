// Package monitoring serves /metrics and the health checks below /health on gregor.metrics.listener.
//
// A scrape reads the state of the broker at that moment, so the series of a deleted topic or group disappear with it.
// Only latencies and errors are recorded as they happen. The listener opens before log recovery and closes last.
//
// Locks, outermost first:
//   - Server.collecting: held while a scrape reads the broker, but not while it is sent. Health checks and Kafka
//     requests never take it.
//   - Replicas.confirming: held while one health check reads the metadata. The others do not wait for it.
//   - the locks of the parts that are read, one at a time
//   - requestStats.mu: a leaf
//
// Goroutines: those of one http.Server, ended by [Server.Close].
package monitoring

//go:generate go test -vet=off -run ^TestReference$ -update .
