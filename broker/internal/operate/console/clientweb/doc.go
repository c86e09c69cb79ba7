// Package clientweb serves the busiest applications, the open connections and the refusals of all brokers, as pages
// and as JSON.
//
// The package has no locks and no goroutines.
package clientweb
