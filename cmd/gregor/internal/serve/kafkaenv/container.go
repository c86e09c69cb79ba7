package kafkaenv

import (
	"cmp"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/config"
)

const (
	// imageVariable is set by the Dockerfile, so that it also reaches commands that bypass the entry point.
	imageVariable = "IN_GREGOR_IMAGE"
	// These are Bitnami's. The image's kafka-server-start also passes its file in the first.
	fileVariable      = "KAFKA_CONF_FILE"
	configDirVariable = "KAFKA_MOUNTED_CONF_DIR"

	volumeDir  = "/var/lib/kafka/data"
	bitnamiDir = "/bitnami/kafka/data"
	// plainDir is the default outside the image.
	plainDir = "gregor-data"
)

// Container finds the settings and the data in a container of gregor's image.
type Container struct {
	root    string // of the file system
	environ []string
	mounts  map[string]string // the source of each mount point
}

// InImage returns nil outside gregor's image.
func InImage(environ []string) *Container {
	if lookup(environ, imageVariable) == "" {
		return nil
	}
	return containerBelow("/", environ)
}

func containerBelow(root string, environ []string) *Container {
	c := &Container{root: root, environ: environ, mounts: map[string]string{}}
	table, _ := os.ReadFile(c.path("/proc/self/mountinfo")) // without it, the image's own volume is used
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 4 {
			c.mounts[strings.ReplaceAll(fields[4], `\040`, " ")] = fields[3]
		}
	}
	return c
}

func (c *Container) path(name string) string {
	if !filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.root, name)
}

// AddressFile returns the file that a broker writes once it runs, if the entry point has started it.
func (c *Container) AddressFile() string { return lookup(c.environ, "ADDRESS_FILE") }

// SettingsFile returns the server.properties that one of Kafka's images would read, or "". A file that cannot be
// examined counts as present, because it may be what keeps clients out.
func (c *Container) SettingsFile() string {
	if file := lookup(c.environ, fileVariable); file != "" {
		return file
	}
	for _, file := range []string{
		c.bitnamiSettingsFile(),
		"/mnt/shared/config/server.properties", // Apache
		"/opt/bitnami/kafka/conf/server.properties",
		"/opt/bitnami/kafka/config/server.properties",
		"/opt/bitnami/kafka/config/kraft/server.properties",
		"/opt/kafka/config/server.properties", // wurstmeister
		"/etc/kafka/kafka.properties",         // Confluent
		"/etc/kafka/docker/server.properties", // Apache's defaults
	} {
		if exists(c.path(file)) {
			return file
		}
	}
	return ""
}

func (c *Container) bitnamiSettingsFile() string {
	return cmp.Or(lookup(c.environ, configDirVariable), "/bitnami/kafka/config") + "/server.properties"
}

// CheckAgreement refuses variables that contradict a file beside which Kafka would ignore them. Either side may be the
// one that protects the data, so gregor does not choose.
func (c *Container) CheckAgreement(file config.Layer) error {
	if file.Origin != c.bitnamiSettingsFile() && file.Origin != lookup(c.environ, fileVariable) {
		return nil
	}
	variables, _, _ := config.KafkaEnvironment(c.environ)
	delete(variables.Values, "log.dirs") // it is how the user chooses between two directories with data
	merged := config.Merge(variables, file)
	for _, key := range slices.Sorted(maps.Keys(file.Values)) {
		if strings.TrimSpace(merged[key]) != strings.TrimSpace(file.Values[key]) {
			return fmt.Errorf("a KAFKA_ variable contradicts %s in %s, and Kafka would use only the file; "+
				"remove the variable or that line", key, file.Origin)
		}
	}
	return nil
}

// KeepStoredData removes the directories from the file of SettingsFile if the data is in a default directory instead.
// Release 0.5 did not read that file, and following it would start an empty broker.
func (c *Container) KeepStoredData(file config.Layer, logger *slog.Logger) error {
	stored, named := c.usualDir(), logDirs(file.Values)
	if !c.hasData(stored) {
		stored = plainDir
	}
	isStored := func(dir string) bool { return sameFile(c.path(dir), c.path(stored)) }
	if !c.hasData(stored) || len(named) == 0 || slices.ContainsFunc(named, isStored) {
		return nil
	}
	for _, dir := range named {
		// What only Kafka has written there was not in use.
		if own, _ := filepath.Glob(filepath.Join(c.path(dir), "gregor-*")); len(own) > 0 && c.hasData(dir) {
			return fmt.Errorf("both %s, which %s names, and %s have a broker's data; set KAFKA_LOG_DIRS to the right one",
				dir, file.Origin, stored)
		}
	}
	logger.Warn("the directories in the configuration file are ignored, because the volume already has data; "+
		"to use others, set KAFKA_LOG_DIRS", "file", file.Origin, "dir", stored)
	for _, key := range []string{"log.dirs", "log.dir", "metadata.log.dir"} {
		delete(file.Values, key)
	}
	return nil
}

func sameFile(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
}

// DataDir returns the default of log.dirs. Stored data decides first, and then what the user has mounted. kafkaEnv is
// false for a gregor serve that has bypassed the entry point.
func (c *Container) DataDir(kafkaEnv bool) string {
	usual := c.usualDir()
	switch {
	case !kafkaEnv && (c.hasData(plainDir) || c.mountOf(plainDir) != ""):
		return "./" + plainDir
	case c.hasData(usual) || lookup(c.environ, dataDirVariable) != "":
		return usual
	}
	others := c.otherVolumes()
	for _, dir := range append(others, "./"+plainDir) {
		if c.hasData(dir) {
			return dir
		}
	}
	if len(others) > 0 && (c.mountOf(usual) == "" || c.IsAnonymous(usual)) {
		return others[0]
	}
	return usual
}

// usualDir is the only default that release 0.5 had.
func (c *Container) usualDir() string {
	if dir := lookup(c.environ, dataDirVariable); dir != "" {
		return dir
	}
	if c.mountOf(bitnamiDir) != "" {
		return bitnamiDir
	}
	return volumeDir
}

// otherVolumes returns the data directories of Apache's and wurstmeister's images that have a volume.
func (c *Container) otherVolumes() (dirs []string) {
	ownDir := "/kafka/kafka-logs-" + lookup(c.environ, "HOSTNAME")
	for _, dir := range []string{"/tmp/kraft-combined-logs", "/tmp/kafka-logs", ownDir} {
		if c.mounts[dir] != "" || c.hasData(dir) {
			dirs = append(dirs, dir)
		}
	}
	// People also mount scripts and certificates at /kafka.
	entries, _ := os.ReadDir(c.path("/kafka"))
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.Name() == "lost+found" || e.Name()[0] == '.' })
	hasLogs := slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), "kafka-logs") })
	if c.mounts["/kafka"] != "" && (len(entries) == 0 || hasLogs) {
		dirs = append(dirs, "/kafka/kafka-logs") // without the host name, which changes with each container
	}
	return dirs
}

// DataElsewhere returns the directories on the container's volumes that have gregor's metadata. It returns none if dir
// has data itself, or if a variable has chosen it.
func (c *Container) DataElsewhere(dir string) (dirs []string) {
	if c.hasData(dir) || lookup(c.environ, dataDirVariable) != "" {
		return nil
	}
	kernelMount := regexp.MustCompile(`^/($|(proc|sys|dev)(/|$))`)
	for point := range c.mounts {
		if kernelMount.MatchString(point) {
			continue
		}
		for _, below := range []string{"", "*", "*/*"} {
			for _, name := range []string{"gregor-meta.db", "gregor-quorum"} {
				found, _ := fs.Glob(os.DirFS(c.path(point)), filepath.Join(below, name)) // the pattern is valid
				for _, file := range found {
					dirs = append(dirs, filepath.Join(c.path(point), filepath.Dir(file)))
				}
			}
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// hasData also looks for partitions, so that the loss of one file does not lead to an empty directory elsewhere.
func (c *Container) hasData(dir string) bool {
	entries, err := os.ReadDir(c.path(dir))
	if os.IsPermission(err) {
		return filepath.IsAbs(dir) // the working directory may be closed to this user
	}
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		if e.IsDir() && strings.HasSuffix(e.Name(), "-0") {
			return exists(filepath.Join(c.path(dir), e.Name(), "partition.metadata"))
		}
		return e.Name() == "meta.properties" || e.Name() == "gregor-meta.db"
	})
}

// mountOf returns the mount point that holds a path, which need not exist. It is "" for the container's own layer.
func (c *Container) mountOf(path string) string {
	for path, _ = filepath.Abs(path); path != filepath.Dir(path); path = filepath.Dir(path) {
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			path = resolved
		}
		if c.mounts[path] != "" {
			return path
		}
	}
	return ""
}

// IsAnonymous reports whether a path is on a volume that the engine has made for this container alone.
func (c *Container) IsAnonymous(path string) bool {
	return regexp.MustCompile(`/[0-9a-f]{64}(/_data)?$`).MatchString(c.mounts[c.mountOf(path)])
}

// OnOwnLayer reports whether a path is on no volume, and so is deleted with the container.
func (c *Container) OnOwnLayer(path string) bool { return len(c.mounts) > 0 && c.mountOf(path) == "" }

// WarnOfOwnLayer names the directories in the settings that are on no volume, or that miss the user's.
func (c *Container) WarnOfOwnLayer(settings map[string]string, logger *slog.Logger) {
	dirs := append(logDirs(settings), settings["metadata.log.dir"])
	if folder, ok := strings.CutPrefix(settings["gregor.remote.url"], "file://"); ok {
		dirs = append(dirs, folder)
	}
	for _, dir := range dirs {
		if dir != "" && c.OnOwnLayer(dir) {
			logger.Warn("a directory is on no volume, so its data is deleted with the container; mount a volume there",
				"dir", dir)
		} else if point := c.mountOf(dir); dir != "" && c.IsAnonymous(dir) && c.mountOf(filepath.Dir(point)) != "" {
			logger.Warn("a directory is on an anonymous volume, which hides the volume above it and which the next "+
				"container does not get; mount your volume at "+point, "dir", dir)
		}
	}
}

func logDirs(settings map[string]string) (dirs []string) {
	for dir := range strings.SplitSeq(cmp.Or(settings["log.dirs"], settings["log.dir"]), ",") {
		if dir = strings.TrimSpace(dir); dir != "" {
			dirs = append(dirs, filepath.Clean(dir))
		}
	}
	return dirs
}
