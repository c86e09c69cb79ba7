// Package interrupt tells a long-running command that the user wants no more: by Ctrl-C, by SIGTERM, or by closing
// the pipe that the command writes to.
package interrupt
