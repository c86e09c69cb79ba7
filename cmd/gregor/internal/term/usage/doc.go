// Package usage explains mistakes on the command line: missing arguments, and typos in commands, flags and names.
package usage
