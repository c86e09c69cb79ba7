// Package rules decides what the controller does with a link: which state a topic takes next, whether it may be
// promoted, when its stop is complete, and which settings, group offsets and ACLs are copied.
//
// It does no I/O and has no locks or goroutines, so a seeded simulation can drive it.
package rules
