package ui

import (
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/internal/problem/advice"
)

// Command returns a command that reaches this broker. The words after "--" are operands, which a client may have
// chosen.
func (v View) Command(command string, words ...any) (string, error) {
	bootstrap, err := v.bootstrap()
	if err != nil {
		return "", err
	}
	var args []any
	areOperands := false
	for _, word := range words {
		switch text := stringOf(word); {
		case areOperands:
			args = append(args, advice.Operand(text))
		case text == "--":
			areOperands = true
		default:
			args = append(args, text)
		}
	}
	for _, flag := range connectionFlags(bootstrap) {
		args = append(args, flag)
	}
	return string(advice.Command(command, args...)), nil
}

// Connected returns a command or a text with the flags that reach this broker in each of its commands.
func (v View) Connected(suggestion advice.Adviser) (string, error) {
	text := suggestion.Text()
	if len(text) < 2 { // it has no command
		return text.String(), nil
	}
	bootstrap, err := v.bootstrap()
	if err != nil {
		return "", err
	}
	var flags string
	for _, flag := range connectionFlags(bootstrap) {
		flags += " " + advice.Word(flag)
	}
	return text.With(flags), nil
}

// AllConnected is Connected for several sentences, whose commands are in commands.
func (v View) AllConnected(commands advice.Texts, sentences []string) (all []string, err error) {
	all = make([]string, len(sentences))
	for i, sentence := range sentences {
		if all[i], err = v.Connected(commands.For(sentence)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// connectionFlags names the file that the first steps on the overview describe, if the listener needs one.
func connectionFlags(b brokerview.Bootstrap) []string {
	if b.Protocol == "PLAINTEXT" {
		return []string{"-b", b.Address}
	}
	return []string{"-b", b.Address, "-F", "client.properties"}
}
