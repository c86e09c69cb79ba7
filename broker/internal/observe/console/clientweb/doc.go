// Package clientweb serves the open connections of all brokers, as a page and as JSON.
//
// The package has no locks and no goroutines.
package clientweb
