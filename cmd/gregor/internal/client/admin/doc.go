// Package admin is the frame of the administrative commands: it connects, limits the time, prints the result, and
// guards destructive changes with --dry-run and a question.
package admin
