// Package textfile reads text files the way editors and shells save them: UTF-8 with or without a byte order mark,
// UTF-16 in either byte order, and any kind of line ending.
package textfile
