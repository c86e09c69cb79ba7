package quorum

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/deps"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/internal/testkit/seedtest"
)

const (
	restarts = 10
	// uploadedFile is long, and has no empty line, which kcat would drop.
	uploadedFile = "../../../broker/internal/operate/console/openapi/openapi.json"
)

// TestFileSurvivesRestartsWithUncleanElectionsAllowed has one kcat write a file while all nodes restart again and again.
func TestFileSurvivesRestartsWithUncleanElectionsAllowed(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for name, restart := range map[string]func(*upload){
		"all at once": (*upload).restartAtOnce,
		"rolling":     (*upload).restartInTurn,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file, err := os.ReadFile(uploadedFile)
			must(t, err)
			nodes := newNodes(t, 3, "unclean.leader.election.enable=true")
			start(nodes...)
			nodes[0].gregor("topic", "create", "file", "-p", "1", "-r", "3")
			// One node has fewer logs to open, so it registers before the others, also when it is the one that lags.
			nodes[0].Stop(t)
			nodes[1].gregor("topic", "create", "wide", "-p", "300", "-r", "2")
			nodes[0].Up(t)

			u := startUpload(nodes, file)
			for range restarts {
				restart(u)
			}
			u.finish()

			nodes[0].expectHealthy("1 2 3")
			if got := kcat(nodes, nil, "-C", "-e", "-q"); !bytes.Equal(got, file) {
				t.Errorf("read %d bytes that are not the %d that were written", len(got), len(file))
			}
			for i, offset := range strings.Fields(string(kcat(nodes, nil, "-C", "-e", "-q", "-f", `%o\n`))) {
				if offset != fmt.Sprint(i) {
					t.Fatalf("line %d has offset %s", i, offset)
				}
			}
			if report := nodes[0].gregor("health", "--format", "json"); strings.Contains(report, "records_lost") {
				t.Errorf("health reports a loss: %s", report)
			}
		})
	}
}

// upload is a kcat that gets a file a part at a time.
type upload struct {
	t      *testing.T
	nodes  []*node
	random *rand.Rand
	kcat   *exec.Cmd
	input  io.WriteCloser
	parts  [][][]byte // the lines that are not sent yet
	sent   int        // lines
}

func startUpload(nodes []*node, file []byte) *upload {
	t := nodes[0].t
	path, err := deps.Kcat(t.Context())
	must(t, err)
	u := &upload{t: t, nodes: nodes, random: seedtest.Rand(t)}
	lines := slices.Collect(bytes.Lines(file))
	u.parts = slices.Collect(slices.Chunk(lines, len(lines)/(restarts*len(nodes))))
	// -E keeps kcat running while all brokers are down.
	u.kcat = exec.CommandContext(t.Context(), path, "-P", "-E", "-b", strings.Join(addresses(nodes), ","), "-t", "file",
		"-p", "0", "-X", "enable.idempotence=true", "-X", "message.timeout.ms=0", "-X", "reconnect.backoff.max.ms=500")
	u.kcat.Stderr = t.Output()
	u.input, err = u.kcat.StdinPipe()
	must(t, err)
	must(t, u.kcat.Start())
	t.Cleanup(func() { _ = u.kcat.Wait() }) // after a failure, the end of the test kills it
	return u
}

func (u *upload) sendPart() {
	_, err := u.input.Write(bytes.Join(u.parts[0], nil))
	must(u.t, err)
	u.sent += len(u.parts[0])
	u.parts = u.parts[1:]
}

// commitPart sends a part, and waits until some of it is committed. kcat may keep the last lines in its buffer.
func (u *upload) commitPart(running []*node) {
	before := u.sent
	u.sendPart()
	cl := client(running)
	defer cl.Close()
	poll.For(u.t, "kcat to write", func(ctx context.Context) error {
		ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, "file")
		if end := ends["file"][0]; err == nil && end.Offset <= int64(before) {
			return fmt.Errorf("the log ends at %d, and the part begins at %d: %v", end.Offset, before, end.Err)
		}
		return err
	})
}

func (u *upload) finish() {
	for len(u.parts) > 0 {
		u.sendPart()
	}
	must(u.t, u.input.Close())
	limit := time.AfterFunc(patience, func() { _ = u.kcat.Process.Kill() })
	defer limit.Stop()
	must(u.t, u.kcat.Wait())
}

func (u *upload) shuffled() []*node {
	nodes := slices.Clone(u.nodes)
	u.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// restartAtOnce leaves one node behind, stops the others during a write, and starts all with small delays.
func (u *upload) restartAtOnce() {
	order := u.shuffled()
	if u.random.IntN(2) == 0 { // the node that starts fastest is the most dangerous one to leave behind
		i := slices.Index(order, u.nodes[0])
		order[0], order[i] = order[i], order[0]
	}
	order[0].Stop(u.t)
	u.commitPart(order[1:])
	u.sendPart()
	var stops sync.WaitGroup
	for _, n := range order[1:] {
		stops.Go(func() { n.Stop(u.t) })
		time.Sleep(u.delay())
	}
	stops.Wait()
	for _, n := range u.shuffled() {
		n.Relaunch(u.t)
		time.Sleep(u.delay())
	}
	for _, n := range u.nodes {
		n.AwaitReady(u.t)
	}
	u.commitPart(u.nodes)
}

// delay is often 0, so that nodes race.
func (u *upload) delay() time.Duration {
	return time.Duration(max(0, u.random.IntN(1000)-500)) * time.Millisecond
}

// restartInTurn stops the next node as soon as one is ready, whether or not that is in sync again.
func (u *upload) restartInTurn() {
	for _, n := range u.shuffled() {
		n.Stop(u.t)
		u.commitPart(slices.DeleteFunc(slices.Clone(u.nodes), func(other *node) bool { return other == n }))
		n.Up(u.t)
	}
}
