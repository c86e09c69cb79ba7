package profiles

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gregor/cmd/gregor/internal/term/usage"
)

const extension = ".properties"

// Dir is the directory of the profiles, which need not exist.
type Dir string

// Locate returns the directory for the values of XDG_CONFIG_HOME and HOME.
func Locate(configHome, home string) (Dir, error) {
	switch {
	case filepath.IsAbs(configHome):
	case home != "":
		configHome = filepath.Join(home, ".config")
	default:
		return "", errors.New("profiles are in ~/.config/gregor/profiles, but HOME is not set; set it or XDG_CONFIG_HOME")
	}
	return Dir(filepath.Join(configHome, "gregor", "profiles")), nil
}

func isName(name string) bool { return regexp.MustCompile(`^\w[\w.-]{0,63}$`).MatchString(name) }

// Path returns the file that a profile has or would have.
func (d Dir) Path(name string) (string, error) {
	if !isName(name) {
		return "", fmt.Errorf("%q is not the name of a profile; use up to 64 ASCII letters, digits, '_', '.' and '-', "+
			"or give a file with -F", name)
	}
	return filepath.Join(string(d), name+extension), nil
}

// Find returns the file of a profile that must exist.
func (d Dir) Find(name string) (string, error) {
	path, err := d.Path(name)
	if err != nil {
		return "", err
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		names, _ := d.Names() // only for the suggestion
		return "", fmt.Errorf("there is no profile %q%s (gregor profile list shows those in %s)",
			name, usage.Suggest(name, names), d)
	}
	return path, nil
}

// Names returns the names of the profiles.
func (d Dir) Names() (names []string, err error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), extension); ok && isName(name) {
			names = append(names, name)
		}
	}
	return names, err
}
