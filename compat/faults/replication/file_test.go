package replication

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/compat/deps"
	"gregor/compat/harness"
)

const fileTopic = "file"

// upload is a text file that kcat writes to every partition of fileTopic, a part at a time.
type upload struct {
	*cluster
	kcat  string
	parts [][]byte // those that are not sent yet
	sent  []byte
}

func newUpload(c *cluster, parts int) *upload {
	t := c.t
	kcat, err := deps.Kcat(t.Context())
	must(t, err)
	file, err := os.ReadFile(filepath.Join(harness.CompatDir(t), "go.sum")) // has no empty line, which kcat would drop
	must(t, err)
	u := &upload{cluster: c, kcat: kcat}
	lines := slices.Collect(bytes.Lines(file))
	for i := range parts {
		u.parts = append(u.parts, bytes.Join(lines[i*len(lines)/parts:(i+1)*len(lines)/parts], nil))
	}
	return u
}

// TestFileComesBackWhole does what a new user does, on XFS with a volatile write cache. Each event comes right after a
// part of the file was acknowledged.
func TestFileComesBackWhole(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{software: gregor, store: quorum{}, xfs: true,
		settings: []string{"controlled.shutdown.retry.backoff.ms=500"}})
	defer c.close()
	c.create(topic{name: fileTopic, replicas: 3})
	u := newUpload(c, 6)

	// Each broker is the last once. The partitions have rotated replica lists, so together they see all six orders.
	for _, order := range [][]int32{{1, 2, 3}, {1, 3, 2}, {3, 2, 1}} {
		u.sendPart()
		for _, id := range order {
			c.node(id).stop()
		}
		c.start(gregor, c.others(c.node(order[2])))
		u.awaitWhole(fmt.Sprintf("a stop in the order %v, without the last", order))
		c.start(gregor, c.nodes)
	}

	restored := c.nodes[0]
	restored.stop()
	restored.backUp()
	restored.start(gregor)
	u.sendPart()
	for _, n := range slices.Backward(c.nodes) {
		n.stop()
	}
	restored.restore()
	for _, n := range c.nodes {
		n.launch(gregor)
	}
	c.awaitReady()
	u.awaitWhole("a restore")

	u.sendPart()
	c.cutPower()
	c.start(gregor, c.nodes)
	u.awaitWhole("a power cut")

	u.sendPart()
	u.awaitWhole("the last part")
	if len(u.parts) > 0 {
		t.Errorf("the test has not sent %d parts", len(u.parts))
	}
	c.awaitEqualReplicas()
}

func (u *upload) sendPart() {
	u.t.Helper()
	u.awaitHealthy()
	part := u.parts[0]
	u.parts, u.sent = u.parts[1:], append(u.sent, part...)
	ctx, cancel := context.WithTimeout(u.t.Context(), patience)
	defer cancel()
	for _, p := range partitionsOf(fileTopic) {
		_, err := u.run(ctx, p, part, "-P", "-X", "acks=all", "-X", "enable.idempotence=true")
		must(u.t, err)
	}
}

// awaitWhole waits, because a partition may have no leader yet, and its high watermark may be behind at first.
func (u *upload) awaitWhole(after string) {
	u.t.Helper()
	for _, p := range partitionsOf(fileTopic) {
		u.await(fmt.Sprintf("the file in %v after %s", p, after), func(ctx context.Context) error {
			got, err := u.run(ctx, p, nil, "-C", "-e", "-q", "-X", "fetch.wait.max.ms=10")
			if err == nil && !bytes.HasPrefix(u.sent, got) {
				u.t.Fatalf("after %s, %v has other lines than were sent:\n%s", after, p, got)
			}
			if err == nil && len(got) < len(u.sent) {
				return fmt.Errorf("it has %d of %d bytes", len(got), len(u.sent))
			}
			return err
		})
	}
	u.note("whole after %s", after)
}

func (u *upload) run(ctx context.Context, p partition, input []byte, args ...string) ([]byte, error) {
	var running []string
	for _, n := range u.nodes {
		if n.running != nil {
			running = append(running, n.addr)
		}
	}
	cmd := exec.CommandContext(ctx, u.kcat,
		append([]string{"-b", strings.Join(running, ","), "-m", "30", "-t", p.topic, "-p", fmt.Sprint(p.number)}, args...)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	output, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("kcat %v: %w: %s", args, err, stderr.Bytes())
	}
	return output, nil
}
