package password

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"gregor/cmd/gregor/internal/term/terminal"
)

// Stdin is the path that stands for standard input.
const Stdin = "-"

const maxBytes = 1024

// Generate returns a random password of 128 bits that needs no quoting anywhere.
func Generate() string { return rand.Text() }

// Read returns the password in a file. For Stdin on a terminal, it asks twice without showing what is typed.
func Read(path string, streams terminal.Streams) (string, error) {
	if path != Stdin {
		return ReadFile(path)
	}
	if f, ok := streams.In.(*os.File); ok && streams.InIsTerminal {
		return prompt(int(f.Fd()), streams.Err)
	}
	return parse(streams.In, "standard input")
}

// ReadFile returns the one line of a file, without its byte order mark and line ending.
func ReadFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the password: %w", err)
	}
	defer f.Close()
	return parse(f, path)
}

func parse(r io.Reader, source string) (string, error) {
	decoded := transform.NewReader(r, textunicode.BOMOverride(transform.Nop))
	text, err := io.ReadAll(io.LimitReader(decoded, 2*maxBytes))
	if err != nil {
		return "", fmt.Errorf("cannot read the password: %w", err)
	}
	return check(strings.TrimRight(string(text), "\r\n"), source)
}

func check(password, source string) (string, error) {
	switch {
	case password == "":
		return "", fmt.Errorf("%s has no password; give it as one line", source)
	case len(password) > maxBytes:
		return "", fmt.Errorf("%s has more than %d bytes; give only the password", source, maxBytes)
	case !utf8.ValidString(password) || strings.ContainsRune(password, utf8.RuneError):
		return "", fmt.Errorf("%s is not UTF-8; save the password in that encoding", source)
	case strings.ContainsFunc(password, unicode.IsControl):
		return "", fmt.Errorf("%s has several lines or a control character; give the password as one line", source)
	}
	return password, nil
}

func prompt(fd int, w io.Writer) (string, error) {
	var answers [2]string
	for i, question := range []string{"Password: ", "Password again: "} {
		fmt.Fprint(w, question)
		answer, err := term.ReadPassword(fd)
		fmt.Fprintln(w)
		if err != nil {
			return "", fmt.Errorf("cannot read the password: %w", err)
		}
		if answers[i], err = check(string(answer), "the answer"); err != nil {
			return "", err
		}
	}
	if answers[0] != answers[1] {
		return "", errors.New("the two passwords differ; nothing was changed")
	}
	return answers[0], nil
}
