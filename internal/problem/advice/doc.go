// Package advice makes the commands that problems, pages and errors offer to paste into a shell.
//
// A broker builds a [Line] with [Command], and cannot know how its reader connects. Whoever shows it adds the flags
// for that. Prose with commands in it is a [Text], which keeps the places for those flags. A plain string is never
// searched for commands, because it may repeat what a client has sent.
package advice
