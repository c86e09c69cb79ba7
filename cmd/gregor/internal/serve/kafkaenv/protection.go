package kafkaenv

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"gregor/broker/config"
	"gregor/internal/files/atomicfile"
	"gregor/log/vfs"
)

const (
	// protectionNote is a file in the data directories. It names the settings file that keeps clients out, because a
	// forgotten mount would otherwise open the data to everyone.
	protectionNote = "gregor-secured-by"
	// namedPrefix begins the note of a file that only a flag leads to.
	namedPrefix = "--config "
)

// File is the settings file that a container has read. Without one, it is the zero value.
type File struct {
	config.Layer
	// Named is true if --config chooses the file, and false if the image finds it by itself.
	Named bool
}

// NoteProtection records in dirs whether the file secures the broker.
func NoteProtection(dirs []string, file File) (err error) {
	text := file.Origin + "\n"
	if file.Named {
		text = namedPrefix + text
	}
	for _, dir := range dirs {
		if !exists(dir) { // it has no data to keep clients from
			continue
		}
		note := filepath.Join(dir, protectionNote)
		if protects(file.Values) {
			err = errors.Join(err, atomicfile.Replace(vfs.OS(), note, []byte(text)))
		} else if removeErr := os.Remove(note); !errors.Is(removeErr, fs.ErrNotExist) {
			err = errors.Join(err, removeErr)
		}
	}
	return err
}

// CheckProtection refuses to open data that a file has secured. Choosing other settings with --config, or by dropping
// that flag, is deliberate and passes; an empty file never does.
func CheckProtection(dirs []string, file File) error {
	if protects(file.Values) {
		return nil
	}
	empty := file.Origin != "" && len(file.Values) == 0
	for _, dir := range dirs {
		note := filepath.Join(dir, protectionNote)
		text, err := os.ReadFile(note)
		noted, wasNamed := strings.CutPrefix(strings.TrimSpace(string(text)), namedPrefix)
		if err == nil && (empty || !file.Named && !wasNamed) {
			return fmt.Errorf("%s has secured the data in %s, but no settings file does now; mount it again with its "+
				"security settings, or delete %s to run without it", noted, dir, note)
		}
	}
	return nil
}

// SecuredElsewhere returns the secured data directories on the container's volumes, unless dir has data. A file that is
// missing may have named one of them, and a new, open broker in dir would take its clients.
func (c *Container) SecuredElsewhere(dir string) (dirs []string) {
	if c.hasData(dir) {
		return nil
	}
	kernelMount := regexp.MustCompile(`^/($|(proc|sys|dev)(/|$))`)
	for point := range c.mounts {
		if kernelMount.MatchString(point) {
			continue
		}
		for _, below := range []string{"", "*", "*/*"} {
			notes, _ := fs.Glob(os.DirFS(c.path(point)), path.Join(below, protectionNote)) // the pattern is valid
			for _, note := range notes {
				dirs = append(dirs, filepath.Join(c.path(point), path.Dir(note)))
			}
		}
	}
	return dirs
}

func protects(settings map[string]string) bool {
	listeners := settings["listeners"] + settings["advertised.listeners"]
	for pair := range strings.SplitSeq(settings["listener.security.protocol.map"], ",") {
		// Kafka's sample file maps each protocol to itself.
		if name, protocol, _ := strings.Cut(strings.TrimSpace(pair), ":"); name != protocol {
			listeners += protocol + "://"
		}
	}
	return regexp.MustCompile(`(?i)(SSL|SASL_PLAINTEXT)://`).MatchString(listeners) ||
		settings["authorizer.class.name"] != "" || strings.EqualFold(settings["ssl.client.auth"], "required")
}
