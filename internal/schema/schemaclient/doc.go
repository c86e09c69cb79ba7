// Package schemaclient decodes and encodes records with the schemas of a registry, for the commands and the console.
//
// A [Resolver] belongs to one user. It asks the registry for the schema that a record names and for its references, so
// the registry decides what that user may read. A [Cache] of parsed schemas can be shared by all users: its keys are
// digests of the texts, so an entry is never stale, and is found only by someone who has been given those texts.
//
// The package has no goroutines. Its locks are taken in this order:
//
//	Resolver.mu    held during a lookup, so that each schema is fetched once
//	Cache.parsing  held while a schema is parsed
package schemaclient
