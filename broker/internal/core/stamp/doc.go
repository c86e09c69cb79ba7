// Package stamp stores a line of text with its checksum, as a witness for another file: how far that file had got, or
// what it said. A stamp that is missing or damaged says nothing, so its loss alone does no harm.
package stamp
