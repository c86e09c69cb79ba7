// Package term is what the commands use to talk to the user. It knows nothing of clusters.
//
// Read it in this order:
//
//	terminal   tables, JSON, text that is safe to print, progress bars, passwords and Ctrl-C
//	usage      errors in the command line
//	recordio   records as lines of text or JSON
package term
