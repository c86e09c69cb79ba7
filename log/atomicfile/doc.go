// Package atomicfile replaces files and renames directories so that a crash leaves the old or the new state.
package atomicfile
