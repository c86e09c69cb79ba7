package security

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/internal/config"
)

// inheritance is the file of an existing broker. New nodes get the settings that the user has added to it, because
// without them a cluster that grows would fall back to the default retention, and lose its backup.
type inheritance struct {
	config.Layer
	single bool     // it is the file of a single broker
	keys   []string // those that init has not written, in the order of the file
}

// readInheritance prefers the file of a node, since that of a single broker is out of use once there are nodes.
func (s *setup) readInheritance(nodes []node) (from inheritance, err error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return from, err
	}
	var dirs []string
	for _, n := range nodes {
		dirs = append(dirs, n.dir)
	}
	hasFile := func(dir string) bool { return exists(filepath.Join(dir, serverFile)) }
	if !slices.ContainsFunc(dirs, func(dir string) bool { return !hasFile(dir) }) {
		return from, nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), brokerDirPrefix) {
			dirs = append(dirs, s.path(e.Name()))
		}
	}
	dirs = append(dirs, s.dir)
	i := slices.IndexFunc(dirs, hasFile)
	if i < 0 || len(s.brokers) == 0 {
		return from, nil
	}
	if from.Layer, err = config.ReadFile(filepath.Join(dirs[i], serverFile)); err != nil {
		return from, err
	}
	from.single = dirs[i] == s.dir
	original := nodes[0]
	original.dir = dirs[i]
	if from.single {
		original.id = -1
	}
	written, err := config.ParseProperties(strings.NewReader(s.serverProperties(original)))
	from.keys = slices.SortedFunc(maps.Keys(from.Values), func(a, b string) int { return from.Lines[a] - from.Lines[b] })
	from.keys = slices.DeleteFunc(from.keys, func(key string) bool {
		value, ok := written.Values[key]
		return ok && value == from.Values[key] || followsFromFlags(key, from.Values[key])
	})
	return from, err
}

// followsFromFlags reports whether a line is one that init writes differently for each node.
func followsFromFlags(key, value string) bool {
	switch key {
	case "listeners", "advertised.listeners", "log.dirs":
		return !strings.Contains(value, ",")
	case "node.id", "broker.id", "gregor.cluster", "zookeeper.connect",
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config":
		return true
	}
	return false
}

// becomes reports whether the file is that of a single broker which is to become n.
func (from inheritance) becomes(n node) bool {
	return from.single && cmp.Or(from.Values["node.id"], from.Values["broker.id"], "0") == strconv.Itoa(n.id)
}

// fits reports whether a line is right for a new node too.
func (from inheritance) fits(key string, n node, nodes []node) bool {
	switch key {
	case "listeners", "advertised.listeners", "inter.broker.listener.name", "log.dirs", "log.dir", "gregor.backup.restore.if.empty":
		return false
	case "broker.rack", "metadata.log.dir", "cordoned.log.dirs":
		return from.becomes(n)
	}
	if strings.HasPrefix(key, "gregor.") && strings.HasSuffix(key, ".listener") {
		anyMachine := regexp.MustCompile(`(^|/)(|0\.0\.0\.0|\[::1?]|127\.0\.0\.1|localhost):\d+$`)
		sharesHost := func(other node) bool { return other.id != n.id && other.hosts[0] == n.hosts[0] }
		return from.becomes(n) || anyMachine.MatchString(from.Values[key]) && !slices.ContainsFunc(nodes, sharesHost)
	}
	return !regexp.MustCompile(`(^|sasl_ssl\.)ssl\.(key|keystore|truststore)\.`).MatchString(key)
}

// addTo returns the settings of a new node with the user's lines, and what to tell the user about them.
func (from inheritance) addTo(settings string, n node, nodes []node) (_ string, notes []string) {
	var copied, left []string
	var added strings.Builder
	lines := strings.SplitAfter(settings, "\n")
	for _, key := range from.keys {
		value := from.Values[key]
		if key == "super.users" && from.single {
			value += ";User:" + brokerUser
		}
		line := key + "=" + clientconfig.Escape(value) + "\n"
		switch {
		case slices.Contains(lines, line):
		case from.fits(key, n, nodes):
			copied = append(copied, key)
			lines = slices.DeleteFunc(lines, func(l string) bool { return strings.HasPrefix(l, key+"=") })
			added.WriteString(line)
		default:
			left = append(left, key)
			added.WriteString("#" + line)
		}
	}
	if added.Len() == 0 {
		return settings, nil
	}
	if len(copied) > 0 {
		notes = append(notes, fmt.Sprintf("Broker %d has these settings of %s: %s.", n.id, from.Origin, strings.Join(copied, ", ")))
	}
	if len(left) > 0 {
		notes = append(notes, fmt.Sprintf("Broker %d may need its own %s; see the comments at the end of its file.",
			n.id, strings.Join(left, ", ")))
	}
	return fmt.Sprintf("%s\n# From %s.\n%s", strings.Join(lines, ""), from.Origin, &added), notes
}
