package rules

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/limits/quota"
)

// EntryPlan makes named values here, such as quotas or credentials, follow those of the source.
type EntryPlan struct {
	Changes map[string]string // an empty value removes the entry
	Owned   []string          // as in ACLPlan
	// These entries differ from the source's, and stay: someone has set them here, or moved applications use them.
	Local, Moved []string
}

// PlanEntries changes only the values that the link has written.
func PlanEntries(source, local map[string]string, owned []string, moved func(name string) bool) EntryPlan {
	plan, next := EntryPlan{Changes: map[string]string{}}, map[string]bool{}
	keepIfOwned := func(name, value string) bool {
		i, found := slices.BinarySearch(owned, EntryDigest(name, value))
		if found {
			next[owned[i]] = true
		}
		return found
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(source)), maps.Keys(local))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		want, have := source[name], local[name]
		ours := keepIfOwned(name, have)
		keepIfOwned(name, want) // a new controller may not have heard of the last write yet
		switch {
		case want == have, want == "" && !ours:
		case have != "" && !ours:
			plan.Local = append(plan.Local, name)
		case moved(name):
			plan.Moved = append(plan.Moved, name)
		case want == "":
			plan.Changes[name] = ""
		default:
			plan.Changes[name] = want
			next[EntryDigest(name, want)] = true
		}
	}
	plan.Owned = slices.Sorted(maps.Keys(next))
	return plan
}

// CommonEntries returns the digests of the local entries that the source has too, and the names of those that differ.
func CommonEntries(source, local map[string]string, skip func(name string) bool) (digests, differing []string) {
	for _, name := range slices.Sorted(maps.Keys(local)) {
		if source[name] == "" || skip(name) {
			continue
		}
		digests = append(digests, EntryDigest(name, local[name]))
		if source[name] != local[name] {
			differing = append(differing, name)
		}
	}
	return digests, differing
}

// EntryDigest is stored, so it must not change.
func EntryDigest(name, value string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %x", name, value))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// QuotaCloses reports whether a quota is so low that it can only be meant to stop clients. Kafka refuses most quotas of
// zero, so operators use values such as one byte a second.
func QuotaCloses(kind quota.Kind, value float64) bool {
	switch kind {
	case quota.Produce, quota.Consume:
		return value <= 100
	case quota.Request:
		return value <= 0.01
	}
	return value <= 0
}
