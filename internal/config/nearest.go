package config

import "github.com/agnivade/levenshtein"

// maxNameLength bounds the work of Nearest; no key of Kafka is as long.
const maxNameLength = 100

// Nearest returns the known key whose name is most like the given one, or "" when none is.
func Nearest(name string) string {
	if len(name) > maxNameLength {
		return ""
	}
	best, bestCost := "", 2+len(name)/8
	for _, known := range brokerCatalog().names {
		if d := len(name) - len(known); max(d, -d) > bestCost {
			continue // the lengths alone differ too much
		}
		cost := levenshtein.ComputeDistance(name, known)
		if cost < bestCost || cost == bestCost && (best == "" || known < best) {
			best, bestCost = known, cost
		}
	}
	return best
}
