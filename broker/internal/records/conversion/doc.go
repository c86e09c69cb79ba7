// Package conversion counts the records that are converted between message formats, by client id. An operator who wants
// to get rid of conversions finds the remaining old clients here.
//
// Counter.mu is a leaf lock. The package starts no goroutines.
package conversion
