package securitycheck

import (
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"gregor/internal/config"
)

// checkSecretFiles warns of files with secrets that every user of the machine can read. A group may have them, as the
// broker's group does in the packages.
func (c *checker) checkSecretFiles(layers []config.Layer) {
	if runtime.GOOS == "windows" { // its files have no such modes
		return
	}
	files := map[string]string{} // what each holds
	for _, l := range layers {
		for key, value := range l.Values {
			if !config.IsSecret(key) || value == "" || strings.Contains(key, "certificate") {
				continue
			}
			provided, literal := config.ReferencedFiles(value)
			if literal && l.Lines != nil {
				provided = append(provided, l.Origin)
			}
			for _, path := range provided {
				files[path] = "passwords or keys"
			}
		}
	}
	files[c.conf.Lookup("", "", "gregor.jaas.config.file").Value] = "passwords"
	files[c.conf.Lookup("", "", "zookeeper.ssl.keystore.location").Value] = "a private key"
	for _, l := range c.conf.Listeners {
		if k := c.kerberosOf(l.Name); k != nil {
			files[k.Keys.Path()] = "Kerberos keys"
		}
		if c.conf.Protocol(l.Name).TLS() {
			files[c.conf.Lookup(l.Name, "", "ssl.keystore.location").Value] = "a private key"
		}
	}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if readableByOthers(path) {
			c.warnf("%s holds %s, and every user of this machine can read it; use chmod o-rwx on it", path, files[path])
		}
	}
}

// readableByOthers reports whether the file and all directories above it are open to others.
func readableByOthers(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Mode()&0o004 == 0 {
		return false
	}
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	for err == nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		if info, err := os.Stat(path); err == nil && info.Mode()&0o001 == 0 {
			return false
		}
	}
	return true
}
