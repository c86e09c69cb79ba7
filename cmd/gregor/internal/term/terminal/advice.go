package terminal

import "gregor/internal/problem/advice"

// Advicef adds a line as advice.Textf makes it, and gives its commands the page's ConnectionFlags.
func (p *Page) Advicef(format string, args ...any) {
	p.Linef("%s", advice.Textf(format, args...).With(p.ConnectionFlags))
}
