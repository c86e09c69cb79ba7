// Package shrinkmap has a map that gives its memory back as it empties. Go's own keeps the room that it once needed.
package shrinkmap
