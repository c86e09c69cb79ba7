package quorum

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/deps"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/volume"
)

// Of the two nodes that return, one has left the ISR, so the other has no log to be compared with.
func TestTwoNodesServeAfterThePowerFailedInTurn(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("../../../go.sum")
	must(t, err)
	nodes := newNodes(t, 3)
	var cutPower []func()
	for _, n := range nodes {
		cutPower = append(cutPower, n.useVolatileDisk())
	}
	start(nodes...)
	nodes[0].gregor("topic", "create", "file")
	kcat(nodes, file, "-P", "-X", "enable.idempotence=true")

	cutPower[2]()
	cl := client(nodes[:2])
	defer cl.Close()
	poll.Until(t, patience, func() error {
		topics, err := kadm.NewClient(cl).ListTopics(t.Context(), "file")
		if isr := topics["file"].Partitions[0].ISR; err == nil && len(isr) != 2 {
			return fmt.Errorf("the ISR is %v", isr)
		}
		return err
	})
	kcat(nodes[:2], file, "-P", "-X", "enable.idempotence=true")
	cutPower[1]()
	cutPower[0]()

	back := nodes[1:]
	start(back...)
	kcat(back, file, "-P", "-X", "enable.idempotence=true")
	if got, want := kcat(back, nil, "-C", "-e"), bytes.Repeat(file, 3); !bytes.Equal(got, want) {
		t.Errorf("read %d bytes that are not the %d that were written", len(got), len(want))
	}
}

// useVolatileDisk puts a node on a disk that loses unsynced data. Where none can be mounted, cutPower only kills it.
func (n *node) useVolatileDisk() (cutPower func()) {
	disk, err := volume.NewDisk(n.t, 320)
	if err != nil {
		n.t.Logf("a kill stands in for the power cut: %v", err)
		return func() { kill(n) }
	}
	n.dir = filepath.Join(disk.Dir, "data")
	return func() {
		kill(n)
		disk.PowerCut(n.t)
	}
}

func kcat(nodes []*node, input []byte, args ...string) []byte {
	t := nodes[0].t
	t.Helper()
	path, err := deps.Kcat(t.Context())
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, append(args, "-b", strings.Join(addresses(nodes), ","), "-t", "file")...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), t.Output()
	output, err := cmd.Output()
	must(t, err)
	return output
}
