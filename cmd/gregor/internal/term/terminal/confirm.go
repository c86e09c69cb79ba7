package terminal

import (
	"bufio"
	"errors"
	"fmt"
	"strings"
)

// ErrDeclined is the result of a question that was not answered with yes.
var ErrDeclined = errors.New("cancelled; nothing was changed")

// Confirm asks a question on standard error and returns ErrDeclined unless the answer is yes.
func (s Streams) Confirm(question string) error {
	if _, err := fmt.Fprintf(s.Err, "%s [y/N] ", Escape(question)); err != nil {
		return err
	}
	answer := bufio.NewScanner(s.In)
	if !answer.Scan() {
		fmt.Fprintln(s.Err) // Ctrl-D leaves the cursor behind the question
	}
	switch strings.ToLower(strings.TrimSpace(answer.Text())) {
	case "y", "yes":
		return nil
	}
	return ErrDeclined
}
