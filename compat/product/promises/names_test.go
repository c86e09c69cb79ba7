package promises

import (
	"cmp"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// intendedChanges lists what the last release had and this one lacks, as "name" or "name: property", each with its
// reason. CHANGELOG.md tells users what to do about each. The list is emptied when a release is recorded.
func intendedChanges() map[string]string {
	return map[string]string{
		"broker.ParseJAAS": "the broker and the commands read sasl.jaas.config themselves",
	}
}

// names maps each public name to the properties that users rely on.
type names map[string][]string

func (n names) add(name string, properties ...string) {
	all := append(n[name], properties...)
	slices.Sort(all)
	n[name] = slices.DeleteFunc(slices.Compact(all), func(p string) bool { return p == "" })
}

// requireBaseline fails for each name or property that the last release has recorded in the file and n lacks.
// Additions are compatible.
func (n names) requireBaseline(t *testing.T, file string) {
	t.Helper()
	path := testdata("api", file)
	if recording(t) {
		n.write(t, path)
		return
	}
	const fix = "restore it, or if users gain from the break, add it to CHANGELOG.md and to intendedChanges"
	for _, line := range readLines(t, path) {
		fields := strings.Split(line, "\t")
		name := fields[0]
		got, ok := n[name]
		if !ok {
			if intendedChanges()[name] == "" {
				t.Errorf("%s: %q is gone; %s", path, name, fix)
			}
			continue
		}
		for _, want := range fields[1:] {
			if !slices.Contains(got, want) && intendedChanges()[name+": "+want] == "" {
				t.Errorf("%s: %q had %q and now has %q; %s", path, name, want, got, fix)
			}
		}
	}
}

func (n names) write(t *testing.T, path string) {
	t.Helper()
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(n)) {
		lines = append(lines, strings.Join(append([]string{name}, n[name]...), "\t"))
	}
	writeLines(t, path, lines)
}

func TestCommandsAndFlags(t *testing.T) {
	commands := names{}
	addCommand(t, commands)
	// The help does not list the short spellings, so the baseline names them, also while it is recorded again.
	for _, line := range readLines(t, testdata("api", "commands.txt")) {
		if _, listed := commands[line]; !listed && !strings.Contains(line, " -") {
			addUnlisted(t, commands, strings.Fields(line)[1:])
		}
	}
	commands.requireBaseline(t, "commands.txt")
}

// addUnlisted adds a command that the help does not list, if it exists. For an unknown one, --help describes the
// parent.
func addUnlisted(t *testing.T, to names, path []string) {
	parent := gregor(t, append(slices.Clone(path[:len(path)-1]), "--help")...)
	if !slices.Equal(parent, gregor(t, append(slices.Clone(path), "--help")...)) {
		addCommand(t, to, path...)
	}
}

// addCommand adds a command, its flags and its subcommands as --help shows them.
func addCommand(t *testing.T, to names, path ...string) {
	flagLine := regexp.MustCompile(`^ +(?:(-\w), )?(--[\w-]+)(?:\[=true\|false\]| (\S+))?  .*?(?:\((default (?:".*"|\[.*\]|\d\w*))\))?$`)
	command := strings.Join(append([]string{"gregor"}, path...), " ")
	to.add(command)
	var section string
	var pastUsage bool // from there on, lists of commands can have any title
	for _, line := range gregor(t, append(slices.Clone(path), "--help")...) {
		switch m := flagLine.FindStringSubmatch(line); {
		case !strings.HasPrefix(line, " "):
			section, pastUsage = line, pastUsage || section == "Usage:"
		case strings.HasSuffix(section, "Flags:"):
			if m != nil {
				to.add(command+" "+m[2], m[1], "type="+cmp.Or(m[3], "bool"), m[4])
			}
		case pastUsage && section != "Aliases:" && section != "Examples:":
			addCommand(t, to, append(slices.Clone(path), strings.Fields(line)[0])...)
		}
	}
}

// TestSettings reads the configuration reference, which TestTable in internal/config keeps equal to the code.
// DescribeConfigs would omit hidden keys and does not say whether a key has an effect.
func TestSettings(t *testing.T) {
	page := filepath.Join(sourceDir(), "docs/reference/configuration-reference.md")
	const refused, noEffect = "Refused:", "No effect:"
	settings := names{}
	for _, line := range readLines(t, page) {
		cells := strings.SplitN(strings.ReplaceAll(strings.TrimPrefix(line, "| "), "`", ""), " | ", 6)
		if !strings.HasPrefix(line, "| `") || len(cells) < 6 {
			continue
		}
		key, typ, fallback, scope, changes, effect := cells[0], cells[1], cells[2], cells[3], cells[4], cells[5]
		name := scope + " " + key
		settings.add(name, "type="+typ)
		if changes == "at run time" {
			settings.add(name, "dynamic")
		}
		if strings.HasPrefix(effect, refused) {
			continue
		}
		settings.add(name, "accepted")
		if !strings.HasPrefix(effect, noEffect) {
			settings.add(name, "honoured", "default="+fallback)
		}
	}
	settings.requireBaseline(t, "settings.txt")
}

func TestMetricsAndRoutes(t *testing.T) {
	addr := harness.FreeAddr(t)
	b := harness.Start(t, harness.Config{Set: []string{"gregor.metrics.listener=" + addr}})
	routes := names{}
	request := func(method string) string {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+"/metrics", nil)
		check(t, err)
		resp, err := (&http.Client{Timeout: waitLimit}).Do(req)
		check(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		check(t, err)
		routes.add(method+" /metrics", resp.Status, resp.Header.Get("Content-Type"))
		return string(body)
	}
	request(http.MethodGet)
	request(http.MethodHead)
	routes.requireBaseline(t, "routes.txt")
	if t.Failed() {
		return
	}

	// Some metrics appear only after a format conversion, a closed connection or a client's telemetry push.
	b.Create(t, 1, nil, "events")
	connect(t, b).set(kmsg.ConfigResourceTypeClientMetrics, "all", "metrics=org.apache.kafka.", "interval.ms=100")
	old := b.Client(t, kgo.MaxVersions(kversion.V0_10_2()), kgo.DisableIdempotentWrite())
	for _, producer := range []*kgo.Client{old, b.Client(t)} {
		check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "events"}).FirstErr())
	}
	old.Close()
	var metrics names
	poll.True(t, "the metrics gregor_client_* and gregor_connections_closed_total", func() bool {
		metrics = metricNames(request(http.MethodGet))
		return metrics["gregor_client_*"] != nil && metrics["gregor_connections_closed_total"] != nil
	})
	metrics.requireBaseline(t, "metrics.txt")
}

// metricNames returns the metrics of a scrape with their label names. Most go_ and process_ metrics depend on the Go
// version and the kernel, so a few stable ones stand for them.
func metricNames(scrape string) names {
	metric := regexp.MustCompile(`^(gregor_\w+|go_goroutines|process_(cpu_seconds_total|resident_memory_bytes))\b`)
	label := regexp.MustCompile(`[{,](\w+)="`)
	metrics := names{}
	for _, line := range splitLines(scrape) {
		name := metric.FindString(line)
		if name == "" {
			continue
		}
		pushed := strings.HasPrefix(name, "gregor_client_") // the client chooses the name and any further labels
		if pushed {
			name = "gregor_client_*"
		}
		metrics.add(name)
		for _, m := range label.FindAllStringSubmatch(line, -1) {
			if !pushed || strings.HasPrefix(m[1], "client_") {
				metrics.add(name, m[1])
			}
		}
	}
	return metrics
}
