package terminal

import (
	"fmt"

	"gregor/internal/problem/advice"
)

// Advicef adds a line that may suggest commands, and gives them the page's ConnectionFlags.
func (p *Page) Advicef(format string, args ...any) {
	p.Linef("%s", advice.Connect(fmt.Sprintf(format, args...), p.ConnectionFlags))
}
