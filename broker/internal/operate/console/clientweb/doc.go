// Package clientweb serves the open connections of all brokers, one by one and by application, as pages and as JSON.
//
// The package has no locks and no goroutines.
package clientweb
