package protection

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/problem/paste"
)

// Refusal is the error for settings that admit more without anybody's decision.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// WrongSetting tells gregor serve that another attempt would fail too.
func (Refusal) WrongSetting() {}

// What names the protection that is missing, such as "logins on SSL://:9093".
func (g Gap) What() string {
	on := ""
	if g.listener.Name != "" {
		on = " on " + g.listener.String()
	}
	switch {
	case g.protection != "":
		return g.protection + on
	case g.key.Order == config.Address && g.before == config.ReachOff && on != "":
		return "the line that left out " + g.listener.String()
	case g.key.Order == config.Address && g.before == config.ReachOff:
		return "the line that turned " + g.key.Name + " off"
	case g.key.Order == config.Address && on != "":
		return "the restriction of " + g.listener.String() + " to " + g.before
	case g.key.Order == config.Address:
		return "the restriction of " + g.key.Name + " to " + g.before
	case g.key.Order == config.Restricts || g.key.Order == config.Chooses:
		return "the former " + g.key.Name + on
	}
	return g.key.Name + "=" + g.before + on
}

// Opens reports whether a gap that is meant deserves a warning. A new super user or a renewed trust store does not.
func (g Gap) Opens() bool { return g.waived || g.protection != "" }

// refusal ends with lines that can be pasted as they are: into the file if there is one, and otherwise into the
// command.
func (s State) refusal(conf *config.Server, gaps []Gap) Refusal {
	var lacking, lines, waived []string
	slip := ""
	for _, g := range gaps {
		if !g.Meant {
			lacking = appendNew(lacking, g.What())
			slip = cmp.Or(slip, s.slip(conf, g))
		}
		line, decides := s.decidingLine(conf, g)
		switch {
		case g.waived, !g.Meant && !decides:
			waived = appendNew(waived, g.key.Name)
		case !g.Meant:
			lines = appendNew(lines, line)
		}
	}
	if waived != nil {
		lines = append(lines, s.waiverLine(waived))
	}
	advice := "add these flags: --set " + strings.Join(quoted(lines), " --set ")
	switch {
	case isFromChart(conf):
		advice = "add these keys to the chart's config:" + paste.Lines(asYAML(lines))
	case hasFile(conf):
		advice = "add these lines at the end of the file:" + paste.Lines(lines)
	}
	return Refusal(fmt.Sprintf("the data is secured, but these settings lack %s; probably %s; correct that, or to "+
		"open the data, %s", and(lacking), slip, advice))
}

// decidingLine returns a line that says what the settings come to without the lost one. It reports whether adding that
// line would be a decision, which it is not if another line hides it, or if the rule cannot tell it from a slip.
func (s State) decidingLine(conf *config.Server, g Gap) (line string, decides bool) {
	prefix := ""
	if g.listener.Name != "" {
		prefix = "listener.name." + strings.ToLower(strings.TrimSuffix(g.listener.Name+"."+g.mechanism, ".")) + "."
	}
	key, value := prefix+g.key.Name, g.key.Default
	switch {
	case g.key.Name == listenersKey:
		key, value = listenersKey, join(conf.Listeners, config.Listener.String)
	case g.key.Name == protocolsKey:
		pair := func(l config.Listener) string { return l.Name + ":" + conf.Protocol(l.Name).String() }
		key, value = protocolsKey, join(conf.Listeners, pair)
	case g.key.Waiver != "":
		key, value = prefix+g.key.Waiver, "true"
	case g.source.Value != "" && !config.IsSecret(g.source.Key): // it counts only if an image's default has given it
		value = g.source.Value
	}
	// The listener of the packages would be no decision in a file.
	isDefault := key == listenersKey && value == declarationOf(listenersKey).Default
	isNew := !s.had(config.Line{Kind: config.FileLine, Key: key, Value: value}) &&
		!s.had(config.Line{Kind: config.ArgumentLine, Key: key, Value: value})
	kind := lineOf(conf, g.source).Kind
	// A line with a listener's prefix overrides a general one from any place.
	isEmptied := g.source.Value == "" && (kind == config.FileLine || g.source.Key != key)
	isHidden := g.source.Given() && kind != config.DerivedLine && !isEmptied
	return key + "=" + value, isNew && !isDefault && !isHidden && (value != "" || g.key.EmptyIsAValue)
}

// waiverLine repeats a key if the same line was already there, so that it is a new one.
func (s State) waiverLine(keys []string) string {
	line := config.Line{Key: config.GiveUp.Name(), Value: strings.Join(keys, ",")}
	wasThere := func(kind config.LineKind) bool {
		line.Kind = kind
		return s.had(line)
	}
	for wasThere(config.FileLine) || wasThere(config.ArgumentLine) {
		line.Value += "," + keys[0]
	}
	return line.Key + "=" + line.Value
}

// slip guesses why the setting of a gap is missing.
func (s State) slip(conf *config.Server, g Gap) string {
	source, line := g.source, lineOf(conf, g.source)
	switch {
	case line.Kind == config.IncompleteLine, line.Kind == config.VariableLine && source.Value == "":
		return fmt.Sprintf("a variable for %s is empty (%s)", source.Key, source.Origin)
	case source.Given() && source.Value == "":
		return fmt.Sprintf("the value of %s was lost (%s)", source.Key, source.Origin)
	case isFromChart(conf) && g.protection != "":
		return "the chart's values have lost tls, auth or a key of config"
	case !hasOwnSettings(conf) && !conf.Lookup("", "", "advertised.listeners").Given():
		return "--config was forgotten, or its file is empty, replaced or not mounted"
	case line.Kind == config.FlagLine && line.Key == listenersKey:
		return "--listen has taken the place of listeners"
	case line.Kind == config.PackageLine:
		return fmt.Sprintf("%s is back at its default (%s)", source.Key, source.Origin)
	case source.Given() && line.Kind != config.DerivedLine:
		return fmt.Sprintf("a line or variable was lost that overrode or completed %s (%s)", source.Key, source.Origin)
	}
	return "the line or variable for " + g.key.Name + " was removed or mistyped"
}

func isFromChart(conf *config.Server) bool {
	return lineOf(conf, conf.Lookup("", "", protocolsKey)).Kind == config.ChartLine
}

func hasFile(conf *config.Server) bool {
	return slices.ContainsFunc(conf.Lines, func(line config.Line) bool {
		return line.Kind == config.FileLine || line.Kind == config.PackageLine
	})
}

// declarationOf returns the zero value for a key that only a later release has.
func declarationOf(name string) config.AccessKey {
	keys := config.AccessKeys()
	if i := slices.IndexFunc(keys, func(key config.AccessKey) bool { return key.Name == name }); i >= 0 {
		return keys[i]
	}
	return config.AccessKey{}
}

func asYAML(lines []string) (pairs []string) {
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		pairs = append(pairs, fmt.Sprintf("%s: %q", key, value))
	}
	return pairs
}

// quoted protects the brackets of an IPv6 address from the shell.
func quoted(lines []string) []string {
	lines = slices.Clone(lines)
	for i, line := range lines {
		if strings.ContainsAny(line, "[]") {
			lines[i] = "'" + line + "'"
		}
	}
	return lines
}

func join(listeners []config.Listener, text func(config.Listener) string) string {
	var items []string
	for _, l := range listeners {
		items = append(items, text(l))
	}
	return strings.Join(items, ",")
}

func appendNew(items []string, item string) []string {
	if slices.Contains(items, item) {
		return items
	}
	return append(items, item)
}

// and returns a text such as "a, b and c".
func and(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}
