// Package progress draws a progress bar on the standard error, if that is a terminal.
package progress
