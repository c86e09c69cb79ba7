// Package schemaview shows and changes the subjects of the schema registry, and gives the other views a resolver for
// records.
//
// It is a client of the registry's REST API, so the registry checks the user's rights and any broker can answer. Only
// the parsed schemas are shared between users. The package has no locks and no goroutines.
package schemaview
