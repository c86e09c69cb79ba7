// Package textfile turns the bytes of a file or a stream into text. No other package looks at a byte order mark.
//
// A mark decides the encoding: UTF-8, UTF-16 in either byte order, or UTF-32LE. Without one, the bytes stay as they
// are, and the format's own encoding applies. Nothing is guessed, and no invalid byte is replaced.
package textfile
