package command_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/log/batch"
)

// withLetters starts a broker whose topic t has a to e, an hour apart, in partition 0, and nothing in partition 1.
func withLetters(t *testing.T) *embedtest.Broker {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.CreateTopic("t", 2)
	var records []*kgo.Record
	for i, letter := range []byte("abcde") {
		at := time.Now().Add(time.Duration(i-5) * time.Hour)
		records = append(records, &kgo.Record{Topic: "t", Value: []byte{letter}, Timestamp: at})
	}
	b.Produce(records...)
	return b
}

func expect(t *testing.T, b *embedtest.Broker, args, want string) {
	t.Helper()
	if got := strings.ReplaceAll(b.Command(consume.Command).Output(strings.Fields(args)...), "\n", ""); got != want {
		t.Errorf("consume %s: got %q, want %q", args, got, want)
	}
}

func TestConsumeRanges(t *testing.T) {
	b := withLetters(t)
	expect(t, b, "t --to end", "abcde")
	expect(t, b, "t --from 1 --to 3", "bc")
	expect(t, b, "t --from -2 --to 99", "de")
	expect(t, b, "t --from 210m --to 90m", "cd")
	expect(t, b, "t --from 1m --to end", "")
	expect(t, b, "t -p 1 --to end", "")
	expect(t, b, "t -c 2", "ab")
	expect(t, b, "t -p 0-1 --to end", "abcde")
	b.Command(consume.Command).Fails("--group is empty", "t", "--group=", "-c1")
	b.Command(consume.Command).Fails("not a partition", "t", "--partition=", "-c1")
	b.Command(consume.Command).Fails("no partition 2", "t", "-p2")
	b.Command(consume.Command).Fails("does not exist", "other")
}

func TestConsumeWarnsOfOffsetBeyondEveryPartition(t *testing.T) {
	b := withLetters(t)
	for args, want := range map[string]string{
		"--from 1769846400000": "write a time as 2026-01-31T08:00",
		"--from 6":             "--from 6 is beyond the end of every selected partition, the longest of which ends at 5",
		"--from 1 -p 1":        "ends at 0",
		"--from 5":             "",
		"--from 3":             "", // beyond the end of partition 1 only
	} {
		_, stderr, err := b.Command(consume.Command).Run(strings.Fields("t --to end " + args)...)
		if err != nil || !strings.Contains(stderr, want) || want == "" && stderr != "" {
			t.Errorf("%s: got %q, %v, want %q", args, stderr, err, want)
		}
	}
}

func TestConsumeEndOfTrimmedPartition(t *testing.T) {
	b := withLetters(t)
	expect(t, b, "t -g behind -c 1", "a")
	_, err := b.Admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "t", At: 5}}.Offsets())
	clitest.Check(t, err)
	expect(t, b, "t --from 0 --to end", "")
	expect(t, b, "t -g behind --to end", "")
}

func TestConsumeWarnsOfRecordsDeletedUnread(t *testing.T) {
	b := withLetters(t)
	expect(t, b, "t -g some -c 1", "a")
	expect(t, b, "t -g all -c 1", "a")
	for i, group := range []string{"some", "all"} {
		_, err := b.Admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "t", At: int64(4 + i)}}.Offsets())
		clitest.Check(t, err)
		_, stderr, err := b.Command(consume.Command).Run("t", "--to=end", "-g", group)
		if want := fmt.Sprintf("offsets 1 to %d of t-0 were deleted", 3+i); err != nil || strings.Count(stderr, want) != 1 {
			t.Errorf("%s: got %q, %v, want %q once", group, stderr, err, want)
		}
	}
}

func TestConsumeEndOfCompactedPartition(t *testing.T) {
	t.Parallel()
	var builder batch.Builder
	builder.Append(time.Now().UnixMilli(), []byte("k"), []byte("a"))
	kept, err := builder.Finish(nil)
	clitest.Check(t, err)
	dir := t.TempDir()
	put := func(name string, content []byte) {
		clitest.Check(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		clitest.Check(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	// Compaction has removed offsets 1 to 9, and left either nothing or a batch without records.
	emptied := batch.AppendEmpty(kept, &batch.Header{Magic: 2, BaseOffset: 1, LastDelta: 8, ProducerID: 1})
	for partition, segment := range [][]byte{kept, emptied} {
		put(fmt.Sprintf("t-%d/%020d.log", partition, 0), segment)
		put(fmt.Sprintf("t-%d/%020d.log", partition, 10), nil)
	}
	put(".kafka_cleanshutdown", nil)
	b := embedtest.StartBroker(t, "log.dirs="+dir, "log.cleanup.policy=compact")
	expect(t, b, "t --to end", "aa")
	expect(t, b, "t --to end -g g", "aa")
	committed, err := b.Admin.FetchOffsets(t.Context(), "g")
	if err != nil || committed["t"][0].At != 10 || committed["t"][1].At != 10 {
		t.Errorf("committed %v, %v, want 10", committed, err)
	}
}

func TestConsumeEndWithTransactions(t *testing.T) {
	b := withLetters(t)
	begin := func(value string) *kgo.Client {
		client := b.Client(kgo.TransactionalID(value), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		clitest.Check(t, client.BeginTransaction())
		clitest.Check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr())
		return client
	}
	clitest.Check(t, begin("C").EndTransaction(t.Context(), kgo.TryCommit))
	expect(t, b, "t -c 6", "abcdeC") // waits for the marker
	expect(t, b, "t --to end", "abcdeC")

	// The last stable offset comes to lie between an aborted record and its marker.
	aborted := begin("A")
	begin("O")
	clitest.Check(t, aborted.EndTransaction(t.Context(), kgo.TryAbort))
	expect(t, b, "t --to end", "abcdeC")
	expect(t, b, "t --to end --read-uncommitted", "abcdeCAO")
}

func TestConsumeGroupResumes(t *testing.T) {
	b := withLetters(t)
	expect(t, b, "t -g g -c 2", "ab")
	expect(t, b, "t -g g --to 1", "")
	expect(t, b, "t -g g --from start --to 3", "c")
	expect(t, b, "t -g g --to end", "de")
	expect(t, b, "t -g g --to end", "")

	expect(t, b, "t -g late --from end --to end", "")
	b.Produce(&kgo.Record{Topic: "t", Partition: 1, Value: []byte("f")})
	expect(t, b, "t -g late --from end --to end", "f")
}

func TestConsumeEscapesOnlyOnTerminal(t *testing.T) {
	b := withLetters(t)
	b.Produce(&kgo.Record{Topic: "t", Partition: 1, Key: []byte("\xff"), Value: []byte("\x1b[2J")})
	expect(t, b, "t -p1 -c1 -K:", "\xff:\x1b[2J")
	c := b.Command(consume.Command)
	c.Terminal = true
	if got := c.Output("t", "-p1", "-c1", "-K:"); got != `\xff:\x1b[2J`+"\n" {
		t.Errorf("got %q", got)
	}
}

// follow runs consume on topic t in the background, and closes out when it ends.
func follow(ctx context.Context, b *embedtest.Broker, out io.WriteCloser, flags ...string) <-chan error {
	c := consume.Command(terminal.Streams{Out: out, Err: io.Discard})
	c.SilenceErrors, c.SilenceUsage = true, true
	c.SetArgs(append(flags, "t", "-b", b.Addr()))
	done := make(chan error, 1)
	go func() {
		defer out.Close()
		done <- c.ExecuteContext(ctx)
	}()
	return done
}

func await(t *testing.T, output io.Reader, letter byte) {
	t.Helper()
	_, err := bufio.NewReader(output).ReadString(letter)
	clitest.Check(t, err)
}

func TestConsumeFailedWriteIsNotCommitted(t *testing.T) {
	b := withLetters(t)
	for cause, want := range map[error]error{syscall.ENOSPC: syscall.ENOSPC, syscall.EPIPE: nil} {
		r, w := io.Pipe()
		r.CloseWithError(cause)
		if err := <-follow(t.Context(), b, w, "-gg"); !errors.Is(err, want) {
			t.Errorf("%v: got %v, want %v", cause, err, want)
		}
	}
	expect(t, b, "t -g g --to end", "abcde")
}

func TestConsumeInterruptCommitsOnlyFinishedWrites(t *testing.T) {
	b := withLetters(t)
	r, w := io.Pipe()
	ctx, interrupt := context.WithCancel(t.Context())
	done := follow(ctx, b, w, "-gg")
	await(t, r, 'e')
	b.Produce(&kgo.Record{Topic: "t", Value: []byte("blocked")})
	await(t, io.LimitReader(r, 1), 'b')
	interrupt()
	clitest.Check(t, <-done)
	expect(t, b, "t -g g --to end", "blocked")
}

func TestConsumeInterruptBeforeTheEndFails(t *testing.T) {
	b := withLetters(t)
	for _, limit := range []string{"--to=end", "--count=5"} {
		r, w := io.Pipe()
		ctx, interrupt := context.WithCancel(t.Context())
		done := follow(ctx, b, w, limit)
		await(t, io.LimitReader(r, 1), 'a')
		interrupt()
		if err := <-done; err == nil || !strings.Contains(err.Error(), "incomplete") {
			t.Errorf("%s: got %v", limit, err)
		}
	}
}

func TestConsumeSecondMemberEndsWithItsShare(t *testing.T) {
	b := withLetters(t)
	r, w := io.Pipe()
	done := follow(t.Context(), b, w, "-gg", "-c6")
	await(t, r, 'e')
	expect(t, b, "t -g g --to end", "")
	b.Produce(&kgo.Record{Topic: "t", Value: []byte("f")})
	await(t, r, 'f')
	clitest.Check(t, <-done)
}

func TestConsumeFollowsNewPartitionsUntilThePipeCloses(t *testing.T) {
	b := withLetters(t)
	r, w, err := os.Pipe()
	clitest.Check(t, err)
	done := follow(t.Context(), b, w)
	await(t, r, 'e')
	_, err = b.Admin.CreatePartitions(t.Context(), 1, "t")
	clitest.Check(t, err)
	b.Produce(&kgo.Record{Topic: "t", Partition: 2, Value: []byte("f")})
	await(t, r, 'f')
	clitest.Check(t, r.Close())
	clitest.Check(t, <-done)
}

func TestConsumeBrokerGoesAway(t *testing.T) {
	b := withLetters(t)
	var results []<-chan error
	for _, flag := range []string{"--from=start", "--group=g"} {
		r, w := io.Pipe()
		results = append(results, follow(t.Context(), b, w, "--timeout=3s", flag))
		await(t, r, 'e')
	}
	clitest.Check(t, b.Shutdown(t.Context()))
	for _, done := range results {
		if err := <-done; !strings.Contains(fmt.Sprint(err), "unavailable") {
			t.Errorf("got %v", err)
		}
	}
}
