// Package debugweb serves this broker's profiles at the paths that go tool pprof expects.
package debugweb
