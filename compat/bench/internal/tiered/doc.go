// Package tiered measures what tiered storage and the continuous backup cost, with a SeaweedFS on the same machine.
// README.md of the benchmark defines the figures.
package tiered
