package tiered

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/poll"
)

// configs returns the settings of a single broker, or of the nodes of a cluster.
func (s *site) configs(n int) (all []harness.Config) {
	for range n {
		all = append(all, s.config("group.initial.rebalance.delay.ms=0", "gregor.backup.scope=all"))
	}
	cluster.Join(all)
	return all
}

func TestRestore(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			s := newSite(t)
			old := cluster.Start(t, s.configs(size))
			s.create(old[0], 1<<20)
			s.must(s.produce(s.producer(old[0]), 0, 600))
			s.awaitRemote(old[0], 300)
			s.gregor("group", "reset", "g", "--topic", topic, "--to", "600", "-b", old[0].Addr())
			poll.True(s, "a backup", func() bool {
				out, _ := s.command("restore", s.url, "--dry-run").Output() // it fails while there is none
				return strings.Contains(string(out), "1 group")
			})
			old.Kill(t)

			configs := s.configs(size)
			end := s.restoreWithKill(configs[0])
			nodes := cluster.Start(t, configs, cluster.CleanStop)
			if size > 1 { // the others must have all that the restored node had
				poll.True(s, "full ISRs", func() bool { return s.command("health", "-b", nodes[0].Addr()).Run() == nil })
				nodes[0].Kill(t)
			}
			b := nodes[size-1]
			s.must(s.produce(s.producer(b), end, end+400))
			s.awaitRemote(b, end+1<<20+1) // the new records follow the offsets that the restore has skipped
			s.verify(b, 0, end+400)
			s.verify(b, end, end+400, kgo.ConsumerGroup("g"))
		})
	}
}

// restoreWithKill kills a restore that has begun to write, runs it again, and returns the number of restored records.
func (s *site) restoreWithKill(c harness.Config) int {
	args := append([]string{"restore", s.url, "--yes", "--force", "--data-dir", c.Dir, "--listen", c.Listen}, c.Flags...)
	killed := s.command(args...)
	s.proxy.SetDelay(50 * time.Millisecond)
	s.must(killed.Start())
	poll.True(s, "the first log", func() bool { _, err := os.Stat(filepath.Join(c.Dir, topic+"-0")); return err == nil })
	_ = killed.Process.Kill() // Wait tells whether it came in time
	s.proxy.SetDelay(0)
	if killed.Wait() == nil {
		s.must(os.RemoveAll(c.Dir))
	}
	report := s.gregor(args...)
	row := regexp.MustCompile(topic + ` +1 +(\d+) `).FindStringSubmatch(report)
	if s.Log(report); row == nil {
		s.Fatal("the report lacks the topic")
	}
	records, _ := strconv.Atoi(row[1]) // it has only digits
	if records != 600 {
		s.Fatal("records are missing")
	}
	return records
}

func TestDrillThroughAnOutage(t *testing.T) {
	s := newSite(t)
	live := harness.Start(t, s.config())
	s.create(live, 1<<20)
	s.must(s.produce(s.producer(live), 0, 600))
	s.awaitRemote(live, 300)
	poll.True(s, "a backup", func() bool {
		out, _ := s.command("restore", s.url, "--dry-run").Output() // it fails while there is none
		return strings.Contains(string(out), "\n"+topic)
	})
	c := s.config()
	restore := s.command("restore", s.url, "--read-only", "--yes", "--data-dir", c.Dir)
	notices, err := restore.StderrPipe()
	s.must(err)
	s.proxy.SetDown(true)
	s.must(restore.Start())
	if line, _ := bufio.NewReader(notices).ReadString('\n'); !strings.Contains(line, "Waiting for the bucket") {
		t.Errorf("in the outage, the restore says %q", line)
	}
	s.proxy.SetDown(false)
	s.must(restore.Wait())
	drill := harness.Start(t, c)
	s.gregor("consume", topic, "--from", "0", "--to", "1", "-b", drill.Addr())
	s.gregor("topic", "delete", topic, "--yes", "-b", drill.Addr())

	s.must(s.produce(s.producer(live), 600, 1000))
	s.awaitRemote(live, 700)
	s.gregor("scrub", "-b", live.Addr())
	s.verify(live, 0, 1000)
}
