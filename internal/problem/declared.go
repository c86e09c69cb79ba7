package problem

// StateNotApplied means that the cluster lacks some of the state that a broker was started with.
// Symptom: other.
// Fix: correct the line that it names, start the missing brokers, or confirm the change with `gregor apply`.
var StateNotApplied = Kind{Name: "state_not_applied", Impact: WorkStalled, Page: "guides/declared-state.md"}
