package relay

import (
	"cmp"
	"slices"
)

// JoinUnreachable returns the brokers of several lists, each once and in the order of their ids. The result is never
// nil.
func JoinUnreachable(lists ...[]Unreachable) []Unreachable {
	all := append([]Unreachable{}, slices.Concat(lists...)...)
	slices.SortStableFunc(all, func(a, b Unreachable) int { return cmp.Compare(a.Broker, b.Broker) })
	return slices.CompactFunc(all, func(a, b Unreachable) bool { return a.Broker == b.Broker })
}
