// Package protection keeps secured data secured: absence is no reason to open.
//
// The metadata remembers a [State]: which protections the data has had. Settings that have less leave a [Gap], which is
// refused unless somebody wrote a line that gives the protection up. The state rises once every broker has a
// protection, and falls once the running brokers have given it up, so a cluster can change its security in rounds.
//
// A broker's [Guard] applies the rule to its start and to later changes of its settings. A restore, an import and
// gregor security check use the State directly.
//
// The package has no locks or goroutines.
package protection
