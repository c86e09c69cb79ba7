// Package simulation runs the fault campaign in one process: real brokers with the built-in quorum, on the virtual time
// of testing/synctest, the network of simnet and the disks of crashfs. docs/design/simulation.md describes the faults,
// the checks and what a seed reproduces.
//
// Its tests need a build tag and a flag of the linker; package virtualtime says why. Run them with `make simulation`.
//
// Run heals each fault before its checks. RunLiveness leaves some nodes broken, and requires progress from the others.
// RunDrawn draws its setup, settings, workloads, actions and overlapping faults from the seed, and derives its checks
// from them.
//
// To add a fault, write a function in faults.go and list it in allFaults. It should draw the same number of random
// values whatever the cluster does, so that the faults after it stay the same. For RunDrawn, list it in
// overlappingFaults with the causes of its warnings, or an action in actions.
// Whatever may delete or lose records must note that in allowances first.
// Any change of these lists changes what each seed draws, so check the fixed seeds of TestDrawnSetups again.
//
// The goroutine that calls Run injects the faults and does the checks. Each partition has a producer, each starting
// broker a goroutine, and one more watches how long the producers wait. The application of package apptest runs its own
// clients, and so do the consumers of a drawn run.
//
// Lock order, where one is held while another is taken:
//   - consumer.mu
//   - history.mu
//   - allowances.mu, or watermarks.mu and then space.mu
package simulation
