// Package schemaweb serves the subjects of the schema registry: their list, each version, the difference between two
// versions, and the forms that register, check and delete. Pages show subjects and schemas only as escaped text.
//
// The package has no locks and no goroutines.
package schemaweb
