package protection

import (
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/config"
)

// lineOf returns the line that gives a setting. For one that is not given, its key is empty.
func lineOf(conf *config.Server, s config.Setting) config.Line {
	for _, line := range conf.Lines {
		if s.Given() && line.Key == s.Key {
			return line
		}
	}
	return config.Line{Kind: config.DerivedLine}
}

// lineDigests returns State.Lines and State.Overridden. A line that is in effect counts with the value that config
// providers have given it, so that another value in a provider's file is a new line. Nobody has resolved an overridden one.
//
// A line with the secret that is in effect is not overridden, and is left out. It can then take over from the other line.
func lineDigests(conf *config.Server) (digests, overridden []string) {
	inEffect := map[string]config.Line{}
	for _, line := range conf.Lines {
		if !bearsOnAccess(conf, line.Key) {
			continue
		}
		resolved := conf.Lookup("", "", line.Key).Value
		strongest, isOverridden := inEffect[line.Key]
		switch {
		case !isOverridden:
			inEffect[line.Key] = line
			line.Value = resolved
			digests = append(digests, lineDigest(line))
		case !config.IsSecret(line.Key):
			digests = append(digests, lineDigest(line))
		case line.Value != strongest.Value && line.Value != resolved:
			overridden = append(overridden, overriddenDigest(line))
		}
	}
	digests = append(digests, overridden...)
	slices.Sort(digests)
	return slices.Compact(digests), overridden
}

// overriddenDigest recognizes an overridden secret when it takes effect again. It depends on only 16 bits of a hash of
// the secret, which cannot confirm a guess.
func overriddenDigest(line config.Line) string {
	return digest(string(line.Kind), line.Key, digest(line.Key, line.Value)[:4])
}

// revives reports whether a setting is a secret that was overridden, and is no longer. Writing it again is a decision.
func (s State) revives(conf *config.Server, given config.Setting) bool {
	line := lineOf(conf, given)
	i := slices.Index(conf.Lines, line)
	return slices.Contains(s.Overridden, overriddenDigest(line)) && !slices.Contains(conf.Lines[i+1:], line)
}

// bearsOnAccess takes a key with or without the prefix of a listener.
func bearsOnAccess(conf *config.Server, name string) bool {
	return slices.ContainsFunc(config.AccessKeys(), func(key config.AccessKey) bool {
		prefixed := strings.HasPrefix(name, "listener.name.") && strings.HasSuffix(name, "."+key.Name)
		return key.Order != config.AdmitsNobody && (name == key.Name || prefixed)
	})
}

// had reports whether a line was there while the data was secured.
func (s State) had(line config.Line) bool {
	return slices.Contains(s.Lines, lineDigest(line)) || slices.Contains(s.Lines, overriddenDigest(line))
}

func lineDigest(line config.Line) string {
	return digest(string(line.Kind), line.Key, valueDigest(line, line.Value))
}

// valueDigest tells values apart without anything from which a secret could be guessed. A secret is known only by its
// place, and a URL without its login and its query.
func valueDigest(line config.Line, value string) string {
	if config.IsSecret(line.Key) {
		return digest(string(line.Kind), line.Key)
	}
	if u, err := url.Parse(value); err == nil && strings.HasPrefix(u.Scheme, "http") {
		u.User, u.RawQuery = nil, ""
		value = u.String()
	}
	return digest(value)
}

func digest(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:6])
}
