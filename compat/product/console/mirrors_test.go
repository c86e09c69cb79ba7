package console

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/compat/harness"
)

func TestMirrors(t *testing.T) {
	t.Parallel()
	address, file := harness.FreeAddr(t), filepath.Join(t.TempDir(), "source.properties")
	source, mirror := harness.Start(t, harness.Config{}), harness.Start(t, harness.Config{Flags: []string{"--http", address}})
	check(t, os.WriteFile(file, []byte("bootstrap.servers="+source.Addr()), 0o600))
	there, here := " -b "+source.Addr(), " -b "+mirror.Addr()
	for _, topic := range []string{"orders", "payments"} {
		gregor(t, "gregor topic create "+topic+there+" && seq 300 | gregor produce "+topic+there)
	}
	gregor(t, "gregor mirror create old --topics '.*' --groups '.*' --source "+file+here)

	b := startBrowser(t, "http://"+address)
	b.open("/topics")
	b.follow("Mirrors")
	b.see(source.Addr(), "300 of 300")
	gregor(t, "gregor topic delete payments --yes"+there+" && gregor topic create payments"+there)
	b.see("Failed")
	b.audit("mirrors")
	b.open("/topics/orders/partitions")
	b.see("a mirror of the link old")
}
