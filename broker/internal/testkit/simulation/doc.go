// Package simulation runs the fault campaign in one process: real brokers with the built-in quorum, on the virtual time
// of testing/synctest, the network of simnet and the disks of crashfs. docs/design/simulation.md describes the faults,
// the checks and what a seed reproduces.
//
// Its tests need a build tag and a flag of the linker; package virtualtime says why. Run them with `make simulation`.
//
// RunDrawn draws its setup, settings, workloads, actions and overlapping faults from the seed, and derives its checks
// from them. Run pins the draw to the standard setup, with one fault in each round. RunLiveness leaves some nodes of
// that setup broken, and requires progress from the others. RunMoves and RunRestores take the application from one
// cluster to another.
//
// To add a fault, list it in allFaults with the causes of its warnings. To add an action, list it in actions. Whatever
// may delete or lose records must note that in allowances or incidents first. Any change of these lists changes what
// each seed draws, so check the fixed seeds of TestDrawnSetups again.
//
// The goroutine that calls RunDrawn injects the faults and does the checks. Each writer, consumer, starting broker and
// flapping fault has a goroutine, and others watch how long the writers wait and what new leaders serve. The
// application of package apptest runs its own clients.
//
// Lock order, where one is held while another is taken:
//   - consumer.mu
//   - history.mu
//   - allowances.mu, or watermarks.mu and then space.mu
package simulation
