// Package schemas is gregor schema, which lists, prints, registers, checks and deletes the schemas of a registry.
package schemas
