// Package compare parses the registry's schemas when they are needed, and compares a [Candidate] with them.
//
// Equal text is recognised without a parser, so a serializer that registers a known schema costs little. All other
// work takes one of as many turns as there are cores. References are resolved only in the registry's own state.
//
// The package starts no goroutines.
package compare
