package connect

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

// A profile is a client.properties under a name, in the user's configuration directory. No profile is in force by
// itself, so a command that names none is never affected by one.

const profileExtension = ".properties"

// ProfileDir is the directory of the profiles, which need not exist.
type ProfileDir string

// locateProfiles returns the directory for the values of XDG_CONFIG_HOME and HOME.
func locateProfiles(configHome, home string) (ProfileDir, error) {
	switch {
	case filepath.IsAbs(configHome):
	case home != "":
		configHome = filepath.Join(home, ".config")
	default:
		return "", errors.New("profiles are in ~/.config/gregor/profiles, but HOME is not set; set it or XDG_CONFIG_HOME")
	}
	return ProfileDir(filepath.Join(configHome, "gregor", "profiles")), nil
}

func isProfileName(name string) bool { return regexp.MustCompile(`^\w[\w.-]{0,63}$`).MatchString(name) }

// Path returns the file that a profile has or would have.
func (d ProfileDir) Path(name string) (string, error) {
	if !isProfileName(name) {
		return "", fmt.Errorf("%q is not the name of a profile; use up to 64 ASCII letters, digits, '_', '.' and '-', "+
			"or give a file with -F", name)
	}
	return filepath.Join(string(d), name+profileExtension), nil
}

// Find returns the file of a profile that must exist.
func (d ProfileDir) Find(name string) (string, error) {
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
func (d ProfileDir) Names() (names []string, err error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), profileExtension); ok && isProfileName(name) {
			names = append(names, name)
		}
	}
	return names, err
}
