package terminal

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"

	"gregor/internal/admin"
)

// Stdin is the path that stands for standard input.
const Stdin = "-"

// GeneratePassword returns a random password of 128 bits that needs no quoting anywhere.
func GeneratePassword() string { return rand.Text() }

// ReadPassword returns the password in a file. For Stdin on a terminal, it asks twice without showing what is typed.
func ReadPassword(path string, streams Streams) (string, error) {
	if path != Stdin {
		return admin.ReadPasswordFile(path)
	}
	if f, ok := streams.In.(*os.File); ok && streams.InIsTerminal {
		return promptPassword(int(f.Fd()), streams.Err)
	}
	return admin.ReadPassword(streams.In, "standard input")
}

func promptPassword(fd int, w io.Writer) (string, error) {
	var answers [2]string
	for i, question := range []string{"Password: ", "Password again: "} {
		fmt.Fprint(w, question)
		answer, err := term.ReadPassword(fd)
		fmt.Fprintln(w)
		if err != nil {
			return "", fmt.Errorf("cannot read the password: %w", err)
		}
		if answers[i], err = admin.CheckPassword(string(answer), "the answer"); err != nil {
			return "", err
		}
	}
	if answers[0] != answers[1] {
		return "", errors.New("the two passwords differ; nothing was changed")
	}
	return answers[0], nil
}

// ReadPasswordFile returns the one line of a file, without its byte order mark and line ending.
func ReadPasswordFile(path string) (string, error) { return admin.ReadPasswordFile(path) }
