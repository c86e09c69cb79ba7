// Package mirrorweb serves the mirror links and their topics, as a page and as JSON. Both call package mirrorview.
//
// The package has no locks and no goroutines.
package mirrorweb
