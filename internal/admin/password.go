package admin

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"gregor/internal/files/textfile"
)

const (
	maxPasswordBytes = 1024
	// maxPasswordFileBytes leaves room for the longest password in any encoding.
	maxPasswordFileBytes = 8 * maxPasswordBytes
)

// ReadPasswordFile returns the one line of a file, without its byte order mark and line ending.
func ReadPasswordFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the password: %w", err)
	}
	defer f.Close()
	return ReadPassword(f, path)
}

// ReadPassword is ReadPasswordFile for a stream, which errors call source.
func ReadPassword(r io.Reader, source string) (string, error) {
	text, err := textfile.Read(r, maxPasswordFileBytes)
	if err != nil {
		return "", fmt.Errorf("cannot read the password from %s: %w", source, err)
	}
	return CheckPassword(strings.TrimRight(text, "\n"), source)
}

// CheckPassword returns a password if it is one line of text.
func CheckPassword(password, source string) (string, error) {
	switch {
	case password == "":
		return "", fmt.Errorf("%s has no password; give it as one line", source)
	case len(password) > maxPasswordBytes:
		return "", fmt.Errorf("%s has more than %d bytes; give only the password", source, maxPasswordBytes)
	case !utf8.ValidString(password) || strings.ContainsRune(password, utf8.RuneError):
		return "", fmt.Errorf("%s is not UTF-8; save the password in that encoding", source)
	case strings.ContainsFunc(password, unicode.IsControl):
		return "", fmt.Errorf("%s has several lines or a control character; give the password as one line", source)
	}
	return password, nil
}
