// Package groupweb serves the pages and the JSON routes of groups: the list, one group with its explanation, the reset
// of its offsets, and its deletion. Packages groupview and groupexplain do the work.
//
// The package has no locks. Its goroutines end with the request that started them.
package groupweb
