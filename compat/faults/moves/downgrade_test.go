package moves

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/release"
)

// The releases have different versions of the commit log. Each crashes while only that file has its last records, and
// the other takes over as the manual says.
func TestCrashesBetweenVersionsOfTheCommitLog(t *testing.T) {
	long.Only(t)
	const topic = "crashes"
	current := harness.Config{Dir: t.TempDir()}
	released := harness.Config{Dir: current.Dir, Binary: release.Build(t, "2426d46f")}
	var want strings.Builder
	crash := func(b *harness.Broker) {
		client := b.Client(t, kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer client.Close()
		for logged := false; !logged; {
			value := fmt.Sprintln("record", want.Len())
			record := &kgo.Record{Topic: topic, Value: []byte(strings.TrimSpace(value))}
			if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
			want.WriteString(value)
			frames, _ := os.ReadFile(filepath.Join(current.Dir, "gregor-commitlog")) // it is created in the background
			logged = strings.Contains(string(frames), string(record.Value))
		}
		b.Kill(t)
		segment := filepath.Join(current.Dir, topic+"-0", "00000000000000000000.log")
		info, err := os.Stat(segment)
		if err == nil {
			err = os.Truncate(segment, info.Size()-5)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(args ...string) string {
		code, output := harness.RunArgs(t, harness.Binary(t), args, hangLimit)
		if code != 0 {
			t.Fatalf("gregor %v: exit code %d:\n%s", args, code, output)
		}
		return output
	}
	startWhole := func(config harness.Config) *harness.Broker {
		b := harness.Start(t, config)
		if got := run("consume", topic, "--from", "start", "--to", "end", "-b", b.Addr()); got != want.String() {
			t.Fatalf("the records are %q, want %q", got, &want)
		}
		return b
	}

	b := harness.Start(t, released)
	b.Create(t, 1, nil, topic)
	crash(b)
	crash(startWhole(current))
	serve := []string{"serve", "--data-dir", current.Dir, "--listen", b.Addr()}
	code, output := harness.RunArgs(t, released.Binary, serve, hangLimit)
	if code == 0 || !strings.Contains(output, "it has version 2") {
		t.Fatalf("the release has not refused the commit log; exit code %d:\n%s", code, output)
	}
	run("log", "replay", current.Dir)
	startWhole(released).Stop(t)
}
