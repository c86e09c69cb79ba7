// Command tiered measures what tiered storage costs consumers and producers. Run it in compat/bench:
//
//	go run ./tiered
//
// It compares a consumer of remote segments with bare ranged reads from the same SeaweedFS, and a producer of a tiered
// topic with one of an ordinary topic. With -only, it measures the continuous backup or a restore instead.
// README.md in the parent folder defines the figures.
package main
