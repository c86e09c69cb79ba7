// Package atomicfile replaces files so that a crash leaves the old or the new content.
package atomicfile
