// Package logdirapi serves the requests about this broker's log directories: DescribeLogDirs and AlterReplicaLogDirs.
// Package log/logdir does the work. This package has no locks and no goroutines.
package logdirapi
