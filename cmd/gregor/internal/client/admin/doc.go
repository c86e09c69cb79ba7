// Package admin is the frame of the administrative commands: it connects, limits the time, prints the result, and
// guards destructive changes with --dry-run and a question. The changes that the console offers too are planned and
// made by gregor/internal/admin, which the commands import as changes.
package admin
