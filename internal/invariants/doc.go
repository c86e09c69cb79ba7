// Package invariants asserts the rules of the broker's state, in builds with the tag "invariants". The Makefile sets
// the tag for all tests, the simulation and the binaries that compat tests.
//
// Put each assertion behind [Enabled], so that the compiler removes it from a release:
//
//	if invariants.Enabled && next < l.end {
//		invariants.Failf("the end of %s goes back from %d to %d", l.dir, l.end, next)
//	}
//
// An assertion states what only a bug can break. What a request, a file or a peer can break is an error.
//
// In the same builds, the simulation can lower each size that the code gets from [Threshold].
package invariants
