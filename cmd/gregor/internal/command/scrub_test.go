package command_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/scrub"
)

func TestScrub(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 1)
	b.CreateTopic("other", 2)
	b.Produce(&kgo.Record{Topic: "orders", Value: []byte("amount")})
	scrub := b.Command(scrub.Command)
	scrub.Prints(`"segments":1`, "orders", "--rate", "1GiB", "--format", "json")
	scrub.Fails("did you mean orders?", "order")
	scrub.Fails("has no partition 2", "other", "-p", "2")
	scrub.Fails("the topic is missing", "-p", "0")
	scrub.Fails("broker 77 has nothing to check", "--broker", "77")
	scrub.Fails("is not a size", "--rate", "fast")

	path := filepath.Join(b.LogDirs()[0], "orders-0", "00000000000000000000.log")
	data, err := os.ReadFile(path)
	clitest.Check(t, err)
	clitest.Check(t, os.WriteFile(path, bytes.Replace(data, []byte("amount"), []byte("amouNt"), 1), 0o644))
	scrub.Prints("DAMAGED", "other")
	stdout, _, err := scrub.Run()
	if err == nil || !strings.Contains(stdout, path) || !strings.Contains(stdout, "orders-0, offsets 0 to 0") {
		t.Errorf("error %v after\n%s", err, stdout)
	}
	clitest.Check(t, os.WriteFile(path, data, 0o644))
	scrub.Prints(`"damaged":0`, "--format", "json")
}
