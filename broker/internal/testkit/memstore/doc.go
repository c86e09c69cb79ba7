// Package memstore is an object store in memory that fails, stalls and repeats calls. It works on virtual time.
package memstore
