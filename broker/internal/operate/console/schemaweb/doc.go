// Package schemaweb serves the subjects of the schema registry: their list, each version, and the difference between
// two versions. Subjects and schemas come from clients, and pages show them only as escaped text.
//
// The package has no locks and no goroutines.
package schemaweb
