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

// protectionNote is a file in the data directories. It names the mounted settings file that keeps clients out, because
// no flag names that file, and a forgotten mount would otherwise open the data to everyone.
const protectionNote = "gregor-secured-by"

// NoteProtection records in dirs whether a mounted file secures the broker. Without one, file is the zero value.
func NoteProtection(dirs []string, file config.Layer) (err error) {
	for _, dir := range dirs {
		note := filepath.Join(dir, protectionNote)
		if !exists(dir) { // it has no data to keep clients from
			continue
		}
		if protects(file.Values) {
			err = errors.Join(err, atomicfile.Replace(vfs.OS(), note, []byte(file.Origin+"\n")))
		} else if removeErr := os.Remove(note); !errors.Is(removeErr, fs.ErrNotExist) {
			err = errors.Join(err, removeErr)
		}
	}
	return err
}

// CheckProtection refuses a start on data that a mounted file has secured, if that file is missing or empty and no other
// secures the broker. file is what was found instead, or the zero value.
func CheckProtection(dirs []string, file config.Layer) error {
	if protects(file.Values) {
		return nil
	}
	for _, dir := range dirs {
		note := filepath.Join(dir, protectionNote)
		text, err := os.ReadFile(note)
		noted := strings.TrimSpace(string(text))
		if err == nil && (noted != file.Origin || len(file.Values) == 0) {
			return fmt.Errorf("%s has secured this broker, and is missing or empty; mount it again, "+
				"or delete %s to run without it", noted, note)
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
