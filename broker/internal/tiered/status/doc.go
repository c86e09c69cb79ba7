// Package status sums up tiered storage on one broker, for health checks, metrics and explanations. It never waits
// for the store.
package status
