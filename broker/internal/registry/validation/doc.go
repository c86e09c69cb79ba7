// Package validation checks that produced records name a schema of their topic's subject. It reads only the id.
//
// Each broker keeps the ids of the subjects that it validates. It asks the registry again after a minute, and before
// it rejects an id, so a schema can be used as soon as it is registered. Known ids pass while the registry is down.
//
// The package holds no lock while it waits, and starts no goroutines.
package validation
