// Package usage explains mistakes on the command line: missing arguments, and typos in commands, flags and names.
// It also has the flags that take a unit.
package usage
