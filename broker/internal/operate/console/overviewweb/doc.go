// Package overviewweb serves the front page of the console, the page of the brokers, and their JSON routes.
//
// The package has no locks. A request asks the brokers its questions concurrently and waits for those goroutines, so
// that a broker that hangs delays a page only once.
package overviewweb
