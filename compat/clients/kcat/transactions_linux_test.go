package kcat

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sys/unix"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// ledger is a file that goes into partition 0 of a topic, with each line's index as its key.
type ledger struct {
	tool
	admin *kadm.Client
	topic string
	lines []string
}

// transactions is how many parts the file is sent in.
const transactions = 12

func (l ledger) partOf(line int) int { return line * transactions / len(l.lines) }

func aborts(part int) bool { return part%3 == 1 }

func (l ledger) isAborted(line int) bool { return aborts(l.partOf(line)) }

func TestCommittedLinesFromAColdCacheUnderRetention(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile(filepath.Join(harness.CompatDir(t), "../docs/reference/commands.md"))
	check(t, err)
	path, err := deps.Kcat(t.Context())
	check(t, err)
	b := harness.Start(t, harness.Config{Alone: true, Set: []string{
		"log.initial.task.delay.ms=0", "log.retention.check.interval.ms=10", "transaction.state.log.num.partitions=1",
	}})
	l := ledger{tool: tool{path, b}, admin: kadm.NewClient(b.Client(t))}
	l.lines = strings.FieldsFunc(string(file), func(r rune) bool { return r == '\n' })
	l.topic = l.tool.topic(t, 1, "segment.ms=1", fmt.Sprint("retention.bytes=", len(file)/2), "file.delete.delay.ms=0")

	// A reader begins with the oldest segment, which is the next that retention deletes.
	written := make(chan struct{})
	var reading sync.WaitGroup
	reading.Go(func() {
		for !t.Failed() {
			select {
			case <-written:
				return
			default:
				l.readCommitted(t)
			}
		}
	})
	stopReading := sync.OnceFunc(func() {
		close(written)
		reading.Wait()
	})
	defer stopReading()
	for part := range transactions {
		l.send(t, part)
		poll.True(t, "the marker of the transaction", func() bool {
			stable, err := l.admin.ListCommittedOffsets(t.Context(), l.topic)
			return err == nil && stable[l.topic][0].Offset == l.end(t)
		})
	}
	stopReading()

	poll.True(t, "retention to delete a segment", func() bool { return l.start(t) > 0 })
	committed := l.readCommitted(t)
	stored, _ := l.read(t, "read_uncommitted")
	want := slices.DeleteFunc(slices.Clone(stored), l.isAborted)
	if len(want) == len(stored) || !slices.Contains(want, len(l.lines)-1) {
		t.Fatalf("the log must have aborted lines and the file's last line, but has %v", stored)
	}
	// Retention may have gone on between the two reads.
	if !slices.Equal(committed[max(len(committed)-len(want), 0):], want) {
		t.Errorf("read_committed has the lines %v, but the log has the committed lines %v", committed, want)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (l ledger) start(t *testing.T) int64 {
	offsets, err := l.admin.ListStartOffsets(t.Context(), l.topic)
	if err != nil {
		t.Error(err)
	}
	return offsets[l.topic][0].Offset
}

func (l ledger) end(t *testing.T) int64 {
	offsets, err := l.admin.ListEndOffsets(t.Context(), l.topic)
	check(t, err)
	return offsets[l.topic][0].Offset
}

// send produces a part of the file in one transaction. kcat commits at the end of its input, and aborts on Ctrl-C.
func (l ledger) send(t *testing.T, part int) {
	var text, stderr strings.Builder
	for i, line := range l.lines {
		if l.partOf(i) == part {
			fmt.Fprintf(&text, "%d\t%s\n", i, line)
		}
	}
	args := []string{"-P", "-t", l.topic, "-p", "0", "-K", "\t", "-X", "transactional.id=file", "-X", "batch.num.messages=50"}
	if !aborts(part) {
		l.run(t, strings.NewReader(text.String()), args...)
		return
	}
	end := l.end(t) + int64(strings.Count(text.String(), "\n"))
	kcat := exec.CommandContext(t.Context(), l.path, append(args, "-b", l.broker.Addr(), "-m", "20")...)
	kcat.Stderr = &stderr
	stdin, err := kcat.StdinPipe()
	check(t, err)
	check(t, kcat.Start())
	// kcat reads 1 KiB at a time and skips empty lines, so these push the last lines out.
	_, err = io.WriteString(stdin, text.String()+strings.Repeat("\n", 2048))
	check(t, err)
	poll.True(t, "the records that will be aborted", func() bool { return l.end(t) == end })
	check(t, kcat.Process.Signal(os.Interrupt))
	check(t, stdin.Close())
	if err := kcat.Wait(); !strings.Contains(stderr.String(), "Aborting transaction") {
		t.Fatalf("kcat has not aborted part %d: %v\n%s", part, err, &stderr)
	}
}

// readCommitted reads the topic from the disk, and checks that it gets committed lines only, in order.
func (l ledger) readCommitted(t *testing.T) []int {
	l.evict(t)
	lines, offsets := l.read(t, "read_committed")
	start := l.start(t)
	for i, line := range lines {
		if l.isAborted(line) {
			t.Errorf("line %d at offset %d was aborted", line, offsets[i])
			break
		}
		if i == 0 {
			continue
		}
		next := lines[i-1] + 1
		for next < len(l.lines) && l.isAborted(next) {
			next++
		}
		overtakenByRetention := line > next && offsets[i-1] < start
		if line != next && !overtakenByRetention {
			t.Errorf("line %d follows line %d at offset %d, and the log starts at %d", line, lines[i-1], offsets[i], start)
			break
		}
	}
	return lines
}

// read returns the index and the offset of each line that kcat prints. It may run outside the test's goroutine.
func (l ledger) read(t *testing.T, isolation string) (lines []int, offsets []int64) {
	out, stderr, err := l.try(nil, "-q", "-C", "-e", "-t", l.topic, "-p", "0", "-o", "beginning", "-f", `%o\t%k\t%s\n`,
		"-X", "isolation.level="+isolation, "-X", "auto.offset.reset=earliest", "-X", "fetch.wait.max.ms=20")
	if err != nil {
		t.Errorf("kcat with %s: %v\n%s", isolation, err, stderr)
	}
	for record := range strings.Lines(string(out)) {
		position, rest, _ := strings.Cut(strings.TrimSuffix(record, "\n"), "\t")
		key, value, _ := strings.Cut(rest, "\t")
		offset, offsetErr := strconv.ParseInt(position, 10, 64)
		line, keyErr := strconv.Atoi(key)
		if offsetErr != nil || keyErr != nil || line >= len(l.lines) || value != l.lines[line] {
			t.Errorf("%q is not a line of the file", record)
			break
		}
		lines, offsets = append(lines, line), append(offsets, offset)
	}
	return lines, offsets
}

// evict drops the partition's files from the page cache. They are synced first, because dirty pages would stay.
func (l ledger) evict(t *testing.T) {
	names, _ := filepath.Glob(filepath.Join(l.broker.Dir(), l.topic+"-0", "*")) // the pattern is valid
	if len(names) == 0 {
		t.Errorf("%s has no files in %s", l.topic, l.broker.Dir())
	}
	for _, name := range names {
		file, err := os.Open(name)
		if err != nil {
			continue // retention has deleted it
		}
		if err = file.Sync(); err == nil {
			err = unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
		}
		if err != nil {
			t.Errorf("evicting %s: %v", name, err)
		}
		file.Close()
	}
}
