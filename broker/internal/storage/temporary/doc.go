// Package temporary implements gregor.data.temporary: a data directory that lasts for one run of a single broker, and
// in which nothing is synced. The package has no locks or goroutines.
package temporary
