// Package restoreapi lets gregor restore reach the broker's code without widening the public API. Its request travels in
// the context of MetadataTools.Recover.
package restoreapi
