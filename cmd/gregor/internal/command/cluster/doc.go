// Package cluster implements "gregor cluster" and "gregor topic replicas". Package topology reads the cluster for them,
// package placement plans the moves, and package reassign carries them out.
package cluster
