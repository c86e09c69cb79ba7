// Package platforms tests gregor on a developer's laptop: on Windows, or else under Wine, and across a sleep.
//
// The code passes a type check for Windows and macOS. In the long tests, the examples in Go and a round trip run under
// Wine, and a transaction outlasts a stop of all brokers.
package platforms
