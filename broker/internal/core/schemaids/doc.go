// Package schemaids keeps the highest schema id of each context in the metadata. Records may carry an id although the
// registry's topic has no trace of it: after an accepted loss, if another registry has deleted it, or if the topic is
// new. The registry stays above these ids, and a mirror or a restore raises them.
//
// The package has no locks and no goroutines.
package schemaids
