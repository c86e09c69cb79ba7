// Package advice makes the commands that problems, pages and errors offer to paste into a shell.
//
// A broker builds a command with [Command], and cannot know how its reader connects. Whoever shows the text adds the
// flags for that with [Connect].
package advice
