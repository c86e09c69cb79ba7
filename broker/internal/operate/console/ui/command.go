package ui

import (
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/brokerview"
)

// Command returns a command of gregor that can be pasted into a shell. It quotes each word, and adds the flags that
// reach this broker. Put "--" before an argument that a client has chosen, since that may begin with a hyphen.
func (v View) Command(words ...any) (string, error) {
	line := "gregor"
	for _, word := range words {
		line += " " + prose.ShellWord(stringOf(word))
	}
	return v.Connected(line)
}

// Connected adds the flags that reach this broker to a command that is already quoted, as those of the views are.
func (v View) Connected(line string) (string, error) {
	bootstrap, err := v.bootstrap()
	if err != nil {
		return "", err
	}
	return withFlags(line, connectionFlags(bootstrap)), nil
}

// connectionFlags names the file that the first steps on the overview describe, if the listener needs one.
func connectionFlags(b brokerview.Bootstrap) string {
	flags := "-b " + prose.ShellWord(b.Address)
	if b.Protocol != "PLAINTEXT" {
		flags += " -F client.properties"
	}
	return flags
}

// withFlags adds flags at the end of a command, or before the word "--", after which they would be arguments.
func withFlags(line, flags string) string {
	quoted := false
	for i := range len(line) {
		if line[i] == '\'' { // prose.ShellWord leaves no quote inside a word
			quoted = !quoted
		} else if !quoted && strings.HasPrefix(line[i:], " -- ") {
			return line[:i] + " " + flags + line[i:]
		}
	}
	return line + " " + flags
}
