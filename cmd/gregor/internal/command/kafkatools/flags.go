package kafkatools

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The marks that follow the names of a flag in its declaration.
const (
	needsValue    = "="
	manyValues    = "*" // like needsValue, for a flag that can be repeated with other values
	optionalValue = "?"
	refused       = "!" // declared so that its abbreviation is not taken for another flag
)

type flag struct {
	names []string // the first is the one that the code uses
	mark  string
}

func (f flag) needsValue() bool { return f.mark == needsValue || f.mark == manyValues }

type flagSet []flag

// parseFlags reads declarations such as "list topic= include|whitelist=".
func parseFlags(declarations string) (flags flagSet) {
	for word := range strings.FieldsSeq(declarations) {
		names := strings.TrimRight(word, needsValue+manyValues+optionalValue+refused)
		flags = append(flags, flag{strings.Split(names, "|"), word[len(names):]})
	}
	return flags
}

func (flags flagSet) String() string {
	var text strings.Builder
	for _, f := range flags {
		values := map[string]string{"": "", needsValue: " VALUE", manyValues: " VALUE", optionalValue: " [VALUE]"}
		if value, ok := values[f.mark]; ok {
			fmt.Fprintf(&text, "  --%s%s\n", strings.Join(f.names, ", --"), value)
		}
	}
	return text.String()
}

// find takes a name, or a prefix that only one flag has.
func (flags flagSet) find(typed string) (flag, error) {
	var matches []flag
	for _, f := range flags {
		if slices.Contains(f.names, typed) {
			matches = []flag{f}
			break
		}
		if slices.ContainsFunc(f.names, func(name string) bool { return strings.HasPrefix(name, typed) }) {
			matches = append(matches, f)
		}
	}
	switch {
	case len(matches) > 1:
		return flag{}, fmt.Errorf("--%s could be --%s or --%s; write the whole name",
			typed, matches[0].names[0], matches[1].names[0])
	case len(matches) == 1 && matches[0].names[0] == "zookeeper":
		return flag{}, unsupportedError("--zookeeper; use --bootstrap-server HOST:PORT")
	case len(matches) == 0 || matches[0].mark == refused:
		return flag{}, unsupportedError("--" + typed)
	}
	return matches[0], nil
}

// takesAttachedValue reports whether a flag can be written like -tVALUE.
func (flags flagSet) takesAttachedValue(letter string) bool {
	return slices.ContainsFunc(flags, func(f flag) bool { return f.needsValue() && slices.Contains(f.names, letter) })
}

// parse follows Kafka's option parser, which takes one dash or two, and a value after a space or an equals sign.
func (flags flagSet) parse(args []string) (arguments, error) {
	var a arguments
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			a.words = append(a.words, args[i+1:]...)
			break
		}
		if len(args[i]) < 2 || args[i][0] != '-' {
			a.words = append(a.words, args[i])
			continue
		}
		typed, value, hasValue := strings.Cut(strings.TrimPrefix(args[i][1:], "-"), "=")
		f, err := flags.find(typed)
		if letter := args[i][1:2]; err != nil && flags.takesAttachedValue(letter) {
			f, err = flags.find(letter)
			value, hasValue = args[i][2:], true
		}
		switch {
		case err != nil:
			return a, err
		case hasValue || f.mark == "":
		case i+1 < len(args) && (f.needsValue() || !strings.HasPrefix(args[i+1], "-")):
			i++
			value = args[i]
		case f.needsValue():
			return a, fmt.Errorf("--%s needs a value", typed)
		}
		if name := f.names[0]; f.mark != "" && f.mark != manyValues && a.has(name) && a.get(name) != value {
			return a, fmt.Errorf("--%s is given twice; give it once, or run one command for each value", typed)
		}
		a.options = append(a.options, option{f.names[0], value})
	}
	return a, nil
}

type option struct{ name, value string }

// arguments are a parsed command line.
type arguments struct {
	options []option // in their order
	words   []string // that belong to no flag; most of Kafka's tools ignore them
}

func (a arguments) all(name string) (values []string) {
	for _, o := range a.options {
		if o.name == name {
			values = append(values, o.value)
		}
	}
	return values
}

func (a arguments) has(name string) bool { return a.all(name) != nil }

// get returns the last value of a flag, or "".
func (a arguments) get(name string) string {
	if values := a.all(name); values != nil {
		return values[len(values)-1]
	}
	return ""
}

// number returns -1 for a flag that was not given.
func (a arguments) number(name string, bits int) (int64, error) {
	if !a.has(name) {
		return -1, nil
	}
	n, err := strconv.ParseInt(a.get(name), 10, bits)
	if err != nil {
		return 0, fmt.Errorf("--%s %q must be a whole number of at most %d bits", name, a.get(name), bits)
	}
	return n, nil
}

// oneOf returns the only one of the flags that was given.
func (a arguments) oneOf(names ...string) (string, error) {
	given := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !a.has(name) })
	if len(given) != 1 {
		return "", fmt.Errorf("give exactly one of --%s", strings.Join(names, ", --"))
	}
	return given[0], nil
}

// exclude refuses flags that would have no effect beside another one.
func (a arguments) exclude(name string, others ...string) error {
	if i := slices.IndexFunc(others, a.has); i >= 0 && a.has(name) {
		return fmt.Errorf("--%s cannot be used with --%s; leave one out", others[i], name)
	}
	return nil
}

// requireActions refuses a flag that the action would ignore. actionsOf has those to which a flag applies.
func (a arguments) requireActions(action string, actionsOf map[string][]string) error {
	for _, o := range a.options {
		if actions, ok := actionsOf[o.name]; ok && !slices.Contains(actions, action) {
			return fmt.Errorf("--%s needs --%s, and cannot be used with --%s", o.name, strings.Join(actions, " or --"), action)
		}
	}
	return nil
}

// properties returns the values of a flag that takes KEY=VALUE.
func (a arguments) properties(name string) properties {
	p := properties{}
	for _, pair := range a.all(name) {
		key, value, _ := strings.Cut(pair, "=")
		p[key] = value
	}
	return p
}

type properties map[string]string

// take removes a property, so that those which are left can be refused.
func (p properties) take(key, otherwise string) string {
	value, ok := p[key]
	if !ok {
		return otherwise
	}
	delete(p, key)
	return value
}

func (p properties) takeBool(key string, otherwise bool) bool {
	return strings.EqualFold(strings.TrimSpace(p.take(key, strconv.FormatBool(otherwise))), "true")
}

func (p properties) refuseRest() error {
	if len(p) > 0 {
		return unsupportedError("the property " + slices.Min(slices.Collect(maps.Keys(p))))
	}
	return nil
}
