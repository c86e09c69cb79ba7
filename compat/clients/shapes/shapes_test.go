package shapes

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
)

// maxFetchRate limits the fetches a second of one idle consumer. No client waits less than 500 ms by default.
const maxFetchRate = 5

func TestClientsReadEveryShape(t *testing.T) {
	t.Parallel()
	dir, shapes := makeLogs(t)
	for _, c := range clients() {
		t.Run(c.name, func(t *testing.T) {
			if !c.sample {
				long.Only(t)
			}
			t.Parallel()
			r := startReading(t, c, dir, shapes)
			r.awaitAll()
			r.countIdleFetches()
			producer := r.broker.Client(t)
			for _, sh := range shapes {
				offset := produce(t, producer, &kgo.Record{Topic: sh.topic, Key: []byte("new"), Value: []byte("new")})
				r.required = append(r.required, recordLine(sh, offset))
			}
			r.awaitAll()
		})
	}
}

// reading is one client on a broker of its own, which has a copy of the logs.
type reading struct {
	*output
	t                  *testing.T
	broker             *harness.Broker
	metricsAddr        string
	consumers          int
	required, optional []string // lines
}

func recordLine(sh *shape, offset int64) string { return fmt.Sprint("record ", sh.topic, " ", offset) }

func startReading(t *testing.T, c client, logs string, shapes []*shape) *reading {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(logs)))
	gregor(t, "repair", "copied_broker", "moved", "--data-dir", dir, "--yes") // a gap would change the shapes
	r := &reading{t: t, metricsAddr: harness.FreeAddr(t), consumers: len(shapes)}
	r.broker = harness.Start(t, harness.Config{Dir: dir, Alone: true, Set: []string{
		"gregor.metrics.listener=" + r.metricsAddr,
		"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
		"group.initial.rebalance.delay.ms=0", "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500",
	}})
	args := []string{r.broker.Addr()}
	for _, sh := range shapes {
		args = append(args, fmt.Sprint(sh.topic, ":", sh.from))
		r.expect(c, sh)
		if c.worker {
			gregor(t, "config", "set", "--group", sh.topic, "share.auto.offset.reset=earliest", "-b", r.broker.Addr())
		}
	}
	r.output = run(t, c.commands(t, args)...)
	return r
}

func (r *reading) expect(c client, sh *shape) {
	for _, offset := range sh.records {
		if offset >= sh.from || c.worker {
			r.required = append(r.required, recordLine(sh, offset))
		}
	}
	for _, offset := range sh.optional {
		r.optional = append(r.optional, recordLine(sh, offset))
	}
	if c.findsEnd {
		r.required = append(r.required, "end "+sh.topic)
	} else {
		r.optional = append(r.optional, "end "+sh.topic)
	}
}

// awaitAll waits for the required lines. It fails at any line that is unexpected or repeated.
func (r *reading) awaitAll() {
	r.t.Helper()
	poll.Until(r.t, hangLimit, func() error {
		lines := r.lines()
		for i, line := range lines {
			if !slices.Contains(r.required, line) && !slices.Contains(r.optional, line) || slices.Contains(lines[:i], line) {
				r.t.Fatalf("unexpected or repeated output: %.1500s", strings.Join(lines[i:], "\n"))
			}
		}
		missing := slices.DeleteFunc(slices.Clone(r.required), func(line string) bool { return slices.Contains(lines, line) })
		if len(missing) > 0 {
			return fmt.Errorf("after %d fetches, the output lacks %q", r.fetches(), missing)
		}
		return nil
	})
}

// countIdleFetches measures for two seconds. In the long tests it goes on until there were two fetches a consumer,
// so that it also sees the end of a long wait.
func (r *reading) countIdleFetches() {
	began, before := time.Now(), r.fetches()
	if before == 0 {
		r.t.Fatal("the metrics count no fetch, although the client has records")
	}
	var n int
	poll.Until(r.t, hangLimit, func() error {
		n = r.fetches() - before
		if time.Since(began) < 2*time.Second || long.Enabled() && n < 2*r.consumers {
			return fmt.Errorf("the idle consumers have fetched %d times", n)
		}
		return nil
	})
	rate := float64(n) / float64(r.consumers) / time.Since(began).Seconds()
	r.t.Logf("an idle consumer fetches %.1f times a second", rate)
	if rate > maxFetchRate {
		r.t.Errorf("more than %d fetches a second are a busy loop", maxFetchRate)
	}
}

// fetches returns how many Fetch and ShareFetch requests the broker has had.
func (r *reading) fetches() (total int) {
	resp, err := http.Get("http://" + r.metricsAddr + "/metrics")
	must(r.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(r.t, err)
	counter := regexp.MustCompile(`(?m)^gregor_requests_total\{.*"(?:Share)?Fetch".*\} (\d+)$`)
	for _, match := range counter.FindAllStringSubmatch(string(text), -1) {
		n, err := strconv.Atoi(match[1])
		must(r.t, err)
		total += n
	}
	return total
}
