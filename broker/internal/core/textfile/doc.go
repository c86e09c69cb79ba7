// Package textfile forwards to gregor/internal/textfile, which new code imports instead.
package textfile
