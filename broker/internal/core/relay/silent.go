package relay

import (
	"cmp"
	"slices"
)

// JoinSilent returns the brokers of several lists, each once and in the order of their ids. The result is never nil.
func JoinSilent(lists ...[]Silent) []Silent {
	all := append([]Silent{}, slices.Concat(lists...)...)
	slices.SortStableFunc(all, func(a, b Silent) int { return cmp.Compare(a.Broker, b.Broker) })
	return slices.CompactFunc(all, func(a, b Silent) bool { return a.Broker == b.Broker })
}
