package headertext

import (
	"errors"
	"strings"
)

// CheckSeparator refuses a header such as sum:YWI=, whose name may end at the colon or at the equals sign. Parse takes
// the equals sign, which does not suit a place that shows headers with a colon.
func CheckSeparator(text string) error {
	_, rest, _ := cutQuotedName(text)
	name, _, hasEquals := strings.Cut(rest, "=")
	if hasEquals && strings.Contains(name, ":") && !strings.Contains(name, ": ") {
		return errors.New(`could end its name at ":" or at "="; put a space after the colon, or the name in double quotes`)
	}
	return nil
}
