// Package checkscope lets gregor config check limit the broker's own check to files, without widening the public API.
// The limit travels in the context of MetadataTools.CheckSecurity.
package checkscope
