// Package atomicfile replaces small files so that a crash leaves the old or the new content.
package atomicfile
