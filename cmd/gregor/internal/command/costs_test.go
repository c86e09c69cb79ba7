package command_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/admin/declared"
	"gregor/log/batch"
)

// countedCluster counts the requests that it sends.
type countedCluster struct {
	changes.Cluster
	mu   sync.Mutex
	sent map[kmsg.Key]int
}

func countRequests(b *embedtest.Broker) *countedCluster {
	return &countedCluster{Cluster: admin.Transport{Client: b.Client()}, sent: map[kmsg.Key]int{}}
}

func (c *countedCluster) Request(ctx context.Context, to changes.Target, req kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	c.sent[kmsg.Key(req.Key())]++
	c.mu.Unlock()
	return c.Cluster.Request(ctx, to, req)
}

// Each lookup describes all partitions, so one for each partition would cost the square of their number.
func TestRestoreLooksUpLeadersOnce(t *testing.T) {
	t.Parallel()
	const partitions = 8
	cluster := countRequests(embedtest.StartBroker(t))
	r := changes.Restore{Cluster: cluster, Topic: "t", Timeout: time.Minute}
	clitest.Check(t, r.Create(t.Context(), partitions, 1))
	for partition := range int32(partitions) {
		clitest.Check(t, r.Copier(partition).Begin(t.Context(), 5))
	}
	if n := cluster.sent[kmsg.Metadata]; n >= partitions/2 { // a partition that is not ready yet costs another one
		t.Errorf("%d lookups for %d partitions", n, partitions)
	}
}

func TestApplyListsGroupsOnceForAllQueues(t *testing.T) {
	t.Parallel()
	const file = "queues: [{name: a}, {name: b}, {name: c}]"
	state, err := declared.Read(strings.NewReader(file), "state.yaml", nil)
	clitest.Check(t, err)
	cluster := countRequests(embedtest.StartBroker(t))
	_, err = declared.Prepare(t.Context(), declared.Target{Cluster: cluster}, state, nil)
	clitest.Check(t, err)
	for _, key := range []kmsg.Key{kmsg.ListGroups, kmsg.ApiVersions} {
		if n := cluster.sent[key]; n != 1 {
			t.Errorf("%d requests %s for three queues", n, key.Name())
		}
	}
}

// countedFile counts what is read from it and how often it is written to.
type countedFile struct {
	*bytes.Reader
	bytesRead, writes int
}

func (f *countedFile) ReadAt(p []byte, position int64) (int, error) {
	f.bytesRead += len(p)
	return f.Reader.ReadAt(p, position)
}

func (f *countedFile) Write(p []byte) (int, error) {
	f.writes++
	return len(p), nil
}

func segmentOf(t *testing.T, values ...string) (data []byte) {
	var builder batch.Builder
	for offset, value := range values {
		builder.Reset(batch.Options{BaseOffset: int64(offset)})
		builder.Append(1000, []byte("k"), []byte(value))
		var err error
		data, err = builder.Finish(data)
		clitest.Check(t, err)
	}
	return data
}

func printRecords(t *testing.T, out io.Writer, format terminal.Format, file io.ReaderAt, size int) {
	clitest.Check(t, logfiles.PrintRecords(terminal.Streams{Out: out}, format, "f", file, int64(size)))
}

func TestLogDumpReadsOnceAndWritesInBulk(t *testing.T) {
	const batches = 1000
	values := make([]string, batches)
	for i := range values {
		values[i] = fmt.Sprintf(`{"n":%d}`, i)
	}
	data := segmentOf(t, values...)
	for _, format := range []terminal.Format{terminal.Text, terminal.JSON} {
		file := &countedFile{Reader: bytes.NewReader(data)}
		printRecords(t, file, format, file, len(data))
		// The search for padding reads the file once more, because these records end in a zero.
		if file.bytesRead > len(data)*5/2 || file.writes == 0 || file.writes > batches/100 {
			t.Errorf("%s: %d bytes read of %d, and %d writes", format, file.bytesRead, len(data), file.writes)
		}
	}
	file := bytes.NewReader(data)
	if n := testing.AllocsPerRun(1, func() { printRecords(t, io.Discard, terminal.Text, file, len(data)) }); n > 2*batches {
		t.Errorf("%v allocations for %d batches", n, batches)
	}
}

func TestLogDumpQuotesAsGoDoes(t *testing.T) {
	values := []string{"", `a"b\c`, "\"é\"\n", "a~\x7f", " \u202e\\", "a\xff\""}
	data := segmentOf(t, values...)
	var out strings.Builder
	printRecords(t, &out, terminal.Text, bytes.NewReader(data), len(data))
	for _, value := range values {
		contains(t, out.String(), " value="+strconv.Quote(value)+"\n")
	}
}
