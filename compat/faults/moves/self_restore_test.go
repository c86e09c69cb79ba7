package moves

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/maven"
	"gregor/compat/internal/poll"
	"gregor/compat/jars"
	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
)

func TestClientsStayUpThroughASelfRestore(t *testing.T) {
	long.Only(t)
	app := newApplication(t)
	s := app.newSite(1)
	s.configs[0].Flags = []string{"--restore-if-empty=force"}
	app.begin(s.start())
	all := []*survivors{s.startJava(), s.startLibrdkafka()}
	for _, clients := range all {
		clients.awaitProgress()
	}
	restore := func() {
		app.must(os.RemoveAll(s.dirs[0]))
		s.nodes[0].Up(t)
		app.check()
	}

	s.nodes[0].Stop(t)
	restore()
	for _, clients := range all {
		clients.awaitProgress()
		clients.requireNoLoss()
	}

	promised := s.awaitMoment(time.Now())
	for _, clients := range all {
		clients.awaitWrites() // which the backup lacks, unless the machine stalls until the next moment
	}
	s.nodes[0].Kill(t)
	app.Moved(apptest.Move{Path: inventory.RestoreMoment, CopiedUpTo: promised, OneMoment: true})
	restore()
	for _, clients := range all {
		clients.awaitProgress()
		clients.requireListedErrors()
	}
}

// survivors is a process with one client of each kind on a topic of its own.
type survivors struct {
	*site
	topic   string
	readers []string

	mu     sync.Mutex
	values map[string][]string // written or read, by role
	errors map[string]string   // by role
}

func producers() []string { return []string{"idempotent", "transactional"} }

func (s *site) startJava() *survivors {
	t := s.app.t
	classPath, err := maven.Streams().Compile(t.Context(), filepath.Join(harness.CompatDir(t), "java", "Survivors.java"))
	s.app.must(err)
	client := s.app.Operator(s.Cluster)
	defer client.Close()
	s.app.must(apptest.Configure(t.Context(), client, kmsg.ConfigResourceTypeGroupConfig, "java-share",
		map[string]string{"share.auto.offset.reset": "earliest"}))
	cmd := jars.Java(t.Context(), classPath, "Survivors", s.OperatorServers[0], "java", t.TempDir())
	return s.startSurvivors(cmd, "java", "classic", "consumer", "alone", "share", "streams")
}

func (s *site) startLibrdkafka() *survivors {
	ctx := s.app.t.Context()
	python, err := deps.Confluent(ctx)
	s.app.must(err)
	cmd := exec.CommandContext(ctx, python, filepath.Join("testdata", "survivors.py"), s.OperatorServers[0], "librdkafka")
	return s.startSurvivors(cmd, "librdkafka", "classic", "consumer", "alone")
}

func (s *site) startSurvivors(cmd *exec.Cmd, topic string, readers ...string) *survivors {
	s.command("topic", "create", topic, "-p", "1")
	c := &survivors{site: s, topic: topic, readers: readers, values: map[string][]string{}, errors: map[string]string{}}
	_, err := cmd.StdinPipe() // the process ends when this is closed
	s.app.must(err)
	stdout, err := cmd.StdoutPipe()
	s.app.must(err)
	s.app.must(cmd.Start())
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			c.note(lines.Text())
		}
		_ = cmd.Wait() // the end of the test kills it
	})
	s.app.t.Cleanup(reading.Wait)
	return c
}

func (c *survivors) note(line string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch words := strings.SplitN(line, " ", 3); {
	case len(words) < 3:
	case words[1] == "failed":
		c.errors[words[0]] = words[2]
	default:
		c.values[words[0]] = append(c.values[words[0]], words[2])
	}
}

// of returns what a client has written or read, and the error that has ended it, if any.
func (c *survivors) of(role string) (values []string, failure string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.values[role]), c.errors[role]
}

// awaitWrites waits until each producer has ended or has written more.
func (c *survivors) awaitWrites() {
	for _, role := range producers() {
		before, _ := c.of(role)
		poll.Until(c.app.t, hangLimit, func() error {
			if now, failure := c.of(role); failure == "" && len(now) < len(before)+2 {
				return fmt.Errorf("the %s producer of %s does not write", role, c.topic)
			}
			return nil
		})
	}
}

func (c *survivors) committed() []string {
	return strings.Fields(c.command("consume", c.topic, "--to", "end"))
}

// awaitProgress also waits until each reader has ended or has all records of the topic.
func (c *survivors) awaitProgress() {
	c.awaitWrites()
	client := c.app.Operator(c.Cluster)
	defer client.Close()
	last := &kgo.Record{Topic: c.topic, Value: fmt.Append(nil, "last", time.Now().UnixNano())} // all producers may have ended
	c.app.must(client.ProduceSync(c.app.t.Context(), last).FirstErr())
	wanted := append(c.committed(), string(last.Value))
	for _, role := range c.readers {
		poll.Until(c.app.t, hangLimit, func() error {
			read, failure := c.of(role)
			for _, value := range wanted {
				if failure == "" && !slices.Contains(read, value) {
					return fmt.Errorf("the %s reader of %s lacks %s", role, c.topic, value)
				}
			}
			return nil
		})
	}
}

// requireNoLoss requires that all clients run, and that the topic has each acknowledged record once.
func (c *survivors) requireNoLoss() {
	t := c.app.t
	for _, role := range slices.Concat(producers(), c.readers) {
		if _, failure := c.of(role); failure != "" {
			t.Errorf("the %s client of %s has ended: %s", role, c.topic, failure)
		}
	}
	for _, role := range producers() {
		written, _ := c.of(role)
		poll.Until(t, hangLimit, func() error { // an open transaction holds the last ones back
			stored := slices.DeleteFunc(c.committed(), func(value string) bool { return !strings.HasPrefix(value, role) })
			if len(stored) < len(written) || !slices.Equal(stored[:len(written)], written) {
				return fmt.Errorf("%s has %q instead of %q", c.topic, stored, written)
			}
			return nil
		})
	}
}

// requireListedErrors allows only producers to end, and only with an error that the manual has.
func (c *survivors) requireListedErrors() {
	t := c.app.t
	page, err := os.ReadFile(filepath.Join(harness.CompatDir(t), "..", "docs", "reference", "backup.md"))
	c.app.must(err)
	for _, role := range slices.Concat(producers(), c.readers) {
		_, failure := c.of(role)
		if failure == "" {
			continue
		}
		t.Logf("the %s client of %s has ended: %s", role, c.topic, failure)
		name, _, _ := strings.Cut(failure, " ")
		if !slices.Contains(producers(), role) || !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("the manual does not say that the %s client of %s can end with %s", role, c.topic, name)
		}
	}
}
