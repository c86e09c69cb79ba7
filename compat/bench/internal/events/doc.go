// Package events builds compressed record batches whose records look like an application's JSON events, so that the
// codecs meet the mix of repeated and random text that they meet in use. It has no locks and no goroutines.
package events
