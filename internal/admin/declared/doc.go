// Package declared brings a cluster to the state that a YAML file declares, for gregor apply and for the start of a
// broker. See docs/guides/declared-state.md and docs/reference/declared-state.md.
//
// [ReadFiles] checks all that needs no cluster, [Prepare] compares the [State] with a cluster and has it validate each
// difference, and [Plan.Apply] makes the changes. Errors begin with the file and the line. [Export] goes the other way.
//
// Nothing is deleted, and nothing is stored about earlier runs. So any number of runs may overlap, and one that was
// interrupted is completed by the next.
//
// The package has no locks and no goroutines.
package declared
