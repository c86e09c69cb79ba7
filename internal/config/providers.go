package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"gregor/internal/files/textfile"
)

// Kafka's own config providers (KIP-297, KIP-632, KIP-887).
const (
	providerPackage   = "org.apache.kafka.common.config.provider."
	envProvider       = providerPackage + "EnvVarConfigProvider"
	fileProvider      = providerPackage + "FileConfigProvider"
	directoryProvider = providerPackage + "DirectoryConfigProvider"
)

// maxProvidedSize limits the bytes that providers insert into one configuration.
const maxProvidedSize = 16 << 20

// reference matches ${PROVIDER:KEY} and ${PROVIDER:PATH:KEY}.
var reference = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\$\{([^:}]*):(?:([^:}]*):)?([^}]*)\}`)
})

func isProviderKey(name string) bool {
	return name == "config.providers" || strings.HasPrefix(name, "config.providers.")
}

// usualClass is the class that a provider of this name usually has, or "".
func usualClass(provider string) string {
	return map[string]string{"env": envProvider, "file": fileProvider, "dir": directoryProvider, "directory": directoryProvider}[provider]
}

// resolveReferences replaces references to config providers in the static settings. Kafka keeps a reference that it
// cannot resolve as text. Here that is an error if the key has an effect, or data could go to a directory of that name.
func (b *builder) resolveReferences() {
	p := providers{settings: b.static.Values, files: map[string]map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(p.settings)) {
		if isProviderKey(name) || b.resolved[name] || !strings.Contains(p.settings[name], "${") {
			continue
		}
		value, err := p.expand(name)
		switch {
		case err == nil:
			b.static.Values[name], b.server.static.Values[name] = value, value
			if p.gaveNothing {
				b.incomplete = append(b.incomplete, name)
				b.origin[name] += ", through a config provider"
			}
		case WithoutEffect(name) == "" && !isPluginKey(name) || guardOf(name) != nil:
			b.fail(name, err.Error())
			delete(b.static.Values, name) // one error is enough
		}
	}
}

// providers resolves references with the providers that the settings declare.
type providers struct {
	settings map[string]string
	files    map[string]map[string]string // properties files that were read, by path
	size     int                          // bytes inserted so far
	// gaveNothing reports whether the last call of expand has replaced a reference with an empty text.
	gaveNothing bool
}

// expand returns the value of a key with each reference replaced once.
func (p *providers) expand(name string) (value string, err error) {
	p.gaveNothing = false
	value = reference().ReplaceAllStringFunc(p.settings[name], func(ref string) (text string) {
		parts := reference().FindStringSubmatch(ref)
		provider := parts[1]
		if err != nil || opensSomethingElse(name) && p.class(provider) == "" && usualClass(provider) == "" {
			return ref // a password may look like a reference by chance
		}
		text, err = p.get(provider, parts[2], parts[3])
		p.gaveNothing = p.gaveNothing || strings.TrimSpace(text) == ""
		if p.size += len(text); p.size > maxProvidedSize {
			err = fmt.Errorf("config providers supply more than %d bytes in all; refer to smaller files", maxProvidedSize)
		}
		return text
	})
	return value, err
}

// opensSomethingElse reports whether a key is a password for a store or a server, which will reject a wrong one. The
// other secrets are what the broker itself accepts, so a reference that stayed in them would be a guessable password.
func opensSomethingElse(name string) bool {
	return IsSecret(name) && (strings.HasSuffix(name, ".password") || name == "gregor.zookeeper.digest")
}

// class returns "" for a provider that is not declared.
func (p *providers) class(provider string) string {
	if !slices.Contains(listItems(p.settings["config.providers"]), provider) {
		return ""
	}
	return strings.TrimSpace(p.settings["config.providers."+provider+".class"])
}

func (p *providers) get(provider, path, key string) (string, error) {
	params := "config.providers." + provider + ".param."
	switch class := p.class(provider); class {
	case "":
		return "", fmt.Errorf("config provider %q is not declared; add it to config.providers and set config.providers.%s.class=%s",
			provider, provider, cmp.Or(usualClass(provider), "CLASS"))
	case envProvider:
		if path != "" {
			return "", fmt.Errorf("an environment variable has no path or default; write ${%s:NAME}", provider)
		}
		return p.fromEnvironment(params+"allowlist.pattern", key)
	case fileProvider, directoryProvider:
		if path == "" {
			return "", fmt.Errorf("the path is missing; write ${%s:PATH:KEY}", provider)
		}
		if err := p.checkPath(params+"allowed.paths", path); err != nil {
			return "", err
		}
		if class == fileProvider {
			return p.fromProperties(path, key)
		}
		return fromDirectory(path, key)
	default:
		return "", fmt.Errorf("config provider class %s cannot be loaded; allowed: %s, %s, %s", class, envProvider, fileProvider, directoryProvider)
	}
}

func (p *providers) fromEnvironment(param, variable string) (string, error) {
	if pattern, ok := p.settings[param]; ok {
		allowed, err := regexp.MatchString(`^(?:`+strings.TrimSpace(pattern)+`)$`, variable)
		if err != nil {
			return "", fmt.Errorf("%s must be a regular expression in RE2 syntax: %w", param, err)
		}
		if !allowed {
			return "", fmt.Errorf("environment variable %s does not match %s=%s; extend the pattern", variable, param, pattern)
		}
	}
	value, ok := os.LookupEnv(variable)
	if !ok {
		return "", fmt.Errorf("environment variable %s is not set; set it for the broker's process", variable)
	}
	return value, nil
}

// checkPath enforces allowed.paths. Symbolic links are followed first, so that none leads out of an allowed directory.
func (p *providers) checkPath(param, path string) error {
	allowed := listItems(p.settings[param])
	contains := func(root string) bool {
		rel, err := filepath.Rel(realPath(root), realPath(path))
		return err == nil && filepath.IsLocal(rel)
	}
	if len(allowed) > 0 && !slices.ContainsFunc(allowed, contains) {
		return fmt.Errorf("%s is outside %s=%s; add it there", realPath(path), param, p.settings[param])
	}
	return nil
}

func realPath(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return absolute(path)
}

func (p *providers) fromProperties(path, key string) (string, error) {
	if p.files[path] == nil {
		file, err := readProperties(path)
		if err != nil {
			return "", err
		}
		p.files[path] = file.Values
	}
	value, ok := p.files[path][key]
	if !ok {
		return "", fmt.Errorf("%s has no key %q; add it there", path, key)
	}
	return value, nil
}

// fromDirectory returns the content of a file without the final newline that echo and editors add.
func fromDirectory(dir, name string) (string, error) {
	if name != filepath.Base(name) {
		return "", errors.New(name + " is not the name of a file directly in " + dir)
	}
	text, err := textfile.ReadFile(filepath.Join(realPath(dir), name), MaxPropertiesSize)
	return strings.TrimSuffix(text, "\n"), err
}
