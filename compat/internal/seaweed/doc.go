// Package seaweed runs SeaweedFS as an S3 server on loopback, for tests and benchmarks. A [Proxy] in front of it delays
// requests or fails them.
//
// The server checks signatures, sends no telemetry, and reads no configuration of the user.
package seaweed
