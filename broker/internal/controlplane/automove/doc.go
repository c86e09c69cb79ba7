// Package automove moves replicas without an operator. It rebuilds the replicas of a broker that is gone, restores
// their spread over the racks, and balances the cluster when a broker has joined or a disk fills. Package
// gregor/internal/protocol/placement makes the plans, and the active controller carries them out as ordinary
// reassignments. See docs/design/automatic-moves.md.
//
// Every broker of a cluster has a [Mover], which works only while that broker is the active controller. Each step looks
// at the cluster, ends the moves that are over, takes back those that have lost their point, and starts the next ones.
// A move is stored at [Path] before its throttle is set and before it starts, so the next controller can always tell it
// from an operator's, and clean up after it. The Mover also removes a [ConsoleThrottle] after its moves.
//
// Goroutines: one for the steps and the operator's changes, which the controller never waits for, and one for each
// broker while the disks are read. There are no locks.
package automove
