package jaas

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"
	"unicode/utf8"
)

// UserOption starts the options of a login module that define a user of PLAIN.
const UserOption = "user_"

const (
	// maxPlaces is how many problems of a file get their line, which takes a pass over the text.
	maxPlaces = 20
	// maxProperties limits the different ${name} of a file, each of which takes a pass over KAFKA_OPTS.
	maxProperties = 1000
	// maxExpanded limits a value into which properties are put.
	maxExpanded = 64 << 10
)

// reviewOption completes an option of a file. A user with a bad entry cannot log in, which lets nobody else in. Any
// other option may be a restriction, so a bad one makes the module unusable.
func (p *parser) reviewOption(m *Module, name, value token) {
	text, problem := p.expand(value.text)
	at := value
	switch {
	case !utf8.ValidString(name.text) || !utf8.ValidString(text): // no client could send such a name or password
		at, problem = name, "is not UTF-8; save the file in that encoding"
	case name.doubt != "":
		at, problem = name, name.doubt
	}
	switch {
	case problem == "":
		if m.Options[name.text] = text; value.doubt != "" {
			m.warn(p.note(value, "the value is read as Java reads it, although "+
				strings.Replace(value.doubt, "has ", "it has ", 1)))
		}
	case strings.HasPrefix(strings.TrimLeftFunc(name.text, isInvisible), UserOption):
		m.Options[name.text] = "" // matches no password, and keeps another entry of this user from counting instead
		m.warn(p.note(at, "this user cannot log in: "+problem))
	default:
		m.Options[name.text] = ""
		m.Err = cmp.Or(m.Err, p.note(at, problem))
	}
}

func (m *Module) warn(problem error) {
	if !slices.Contains(m.Warnings, problem.Error()) {
		m.Warnings = append(m.Warnings, problem.Error())
	}
}

// note describes a problem that does not end the reading of the file.
func (p *parser) note(at token, problem string) error {
	if p.notes++; p.notes > maxPlaces {
		return errors.New("further down: " + problem)
	}
	return p.fail(at, problem)
}

// expand replaces each ${name} with a system property, as Java does in a file. Left as it stands, an unknown one would
// be a password that others know.
func (p *parser) expand(text string) (_, problem string) {
	var out strings.Builder
	for {
		before, rest, _ := strings.Cut(text, "${")
		name, after, closed := strings.Cut(rest, "}")
		if strings.HasPrefix(rest, "{") { // ${{...}} stays
			name, after, closed = strings.Cut(rest, "}}")
		}
		if !closed {
			return out.String() + text, ""
		}
		value := p.property(name)
		if value == "" {
			return "", "${...} is not replaced, because KAFKA_OPTS has no -D with that name and a value; add it there, " +
				"or write the value itself"
		}
		out.WriteString(before + value)
		if p.expanded += len(value); out.Len() > maxExpanded || p.expanded > maxFileSize {
			return "", "is too long with its ${...} replaced; write the value itself"
		}
		text = after
	}
}

// property returns what stands for ${name}, or "".
func (p *parser) property(name string) string {
	switch {
	case name == "/":
		return "/"
	case strings.HasPrefix(name, "{"):
		return "${" + name + "}}"
	case !utf8.ValidString(name):
		return ""
	}
	if _, known := p.properties[name]; !known && len(p.properties) < maxProperties {
		if options := os.Getenv("KAFKA_OPTS"); strings.Contains(options, name) {
			p.properties[name], _ = SystemProperty(options, name)
		}
	}
	return p.properties[name]
}
