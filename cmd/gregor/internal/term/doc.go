// Package term is what the commands use to talk to the user. It knows nothing of clusters.
//
// Read it in this order:
//
//	terminal   tables, JSON, and text that is safe to print
//	usage      errors in the command line
//	recordio   records as lines of text or JSON
//	progress   progress bars
//	password   reads a password without showing it
//	privatefile  writes a file with a password
//	interrupt  Ctrl-C
package term
