// Package recordweb serves the records of a topic: the page that lists, searches, follows and produces them, and the
// JSON routes for the same. Package recordview does the work and checks the rights.
//
// Keys, values and headers come from clients. Pages show them as escaped text or as hex, JSON has them as strings or
// in base64, and a value is only ever served by itself as a download.
//
// The package has no locks and no goroutines.
package recordweb
