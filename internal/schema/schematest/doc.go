// Package schematest makes seeded random pairs of similar schemas for tests.
package schematest
