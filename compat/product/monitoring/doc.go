// Package monitoring checks the broker's metrics, the alert rules and the dashboard's queries with Prometheus's
// promtool.
package monitoring
