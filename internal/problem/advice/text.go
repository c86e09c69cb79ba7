package advice

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Text is prose with commands in it, cut into pieces at the places where connection flags belong.
type Text []string

// Adviser is a value that may suggest commands.
type Adviser interface{ Text() Text }

// Textf is like fmt.Sprintf, and keeps the commands of each argument that is an Adviser or an error. It does not
// support * as a width.
func Textf(format string, args ...any) Text {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the formats of all callers
	}
	return expand(format, args)
}

func expand(format string, args []any) Text {
	t, next := Text{""}, 0
	for {
		before, rest, found := strings.Cut(format, "%")
		t = t.add(Text{before})
		if !found {
			return t
		}
		end := strings.IndexFunc(rest, func(r rune) bool { return !strings.ContainsRune("+-# .0123456789[]", r) }) + 1
		verb := rest[:end]
		format = rest[end:]
		if options, indexed, found := strings.Cut(verb, "["); found {
			index, letter, _ := strings.Cut(indexed, "]")
			n, _ := strconv.Atoi(index)
			verb, next = options+letter, n-1
		}
		switch {
		case verb == "%":
			t = t.add(Text{"%"})
		case next < 0 || next >= len(args):
			t = t.add(Text{"%!" + verb + "(MISSING)"})
		default:
			t = t.add(formatted(verb, args[next]))
			next++
		}
	}
}

func formatted(verb string, arg any) Text {
	if verb == "s" || verb == "v" || verb == "w" {
		switch arg := arg.(type) {
		case Adviser:
			return arg.Text()
		case error:
			return Of(arg)
		}
	}
	return Text{fmt.Sprintf("%"+verb, arg)}
}

// add changes t, which must not be empty.
func (t Text) add(more Text) Text {
	if len(more) == 0 {
		return t
	}
	t[len(t)-1] += more[0]
	return append(t, more[1:]...)
}

// Join is like strings.Join.
func Join[A Adviser](parts []A, separator string) Text {
	t := Text{""}
	for i, part := range parts {
		if i > 0 {
			t = t.add(Text{separator})
		}
		t = t.add(part.Text())
	}
	return t
}

// Text implements Adviser.
func (t Text) Text() Text { return t }

// With returns the text with flags, such as " -b HOST:PORT", in each of its commands.
func (t Text) With(flags string) string { return strings.Join(t, flags) }

// String returns the text without flags.
func (t Text) String() string { return t.With("") }

// MarshalText makes any handler of a log write the text as a string.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// Offers reports whether line is one of the commands of t.
func (t Text) Offers(line Line) bool {
	command := line.Text()
	for i := 1; i < len(t); i++ {
		if strings.HasSuffix(t[i-1], command[0]) && strings.HasPrefix(t[i], command[len(command)-1]) {
			return true
		}
	}
	return false
}

// Texts keeps the commands of a value whose texts are plain strings, as they are for programs, 0.7 and 0.8. It
// has the pieces of each of those texts that has a command.
type Texts [][]string

// Add keeps the commands of t, and returns it as a plain string.
func (all *Texts) Add(t Text) string {
	if len(t) > 1 {
		*all = append(slices.Clip(*all), t) // copies of the value share the array
	}
	return t.String()
}

// Addf is Add for the result of Textf.
func (all *Texts) Addf(format string, args ...any) string { return all.Add(Textf(format, args...)) }

// AddAll is Add for several texts.
func (all *Texts) AddAll(texts []Text) (plain []string) {
	for _, t := range texts {
		plain = append(plain, all.Add(t))
	}
	return plain
}

// For returns the text for which Add has returned plain. Any other string is prose without commands.
func (all Texts) For(plain string) Text {
	for _, pieces := range all {
		if len(pieces) > 1 && Text(pieces).String() == plain {
			return pieces
		}
	}
	return Text{plain}
}
