package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// startMirrorPair starts a source whose group has one of 1,000 orders left, and an empty broker.
func startMirrorPair(t *testing.T) (source, local *shell) {
	source, local = newShell(t), newShell(t)
	source.run("gregor serve")
	source.run("seq 1000 | gregor produce orders; gregor group reset billing --topic orders --to 999")
	local.run("gregor serve --set group.initial.rebalance.delay.ms=0")
	return source, local
}

func TestMovingIn(t *testing.T) {
	t.Parallel()
	const name, shownAddr = "docs/operations/migrating.md", "old.example.com:9092"
	source, sh := startMirrorPair(t)
	file := strings.ReplaceAll(readCode(t, name, "properties"), shownAddr, source.addr)
	if !strings.Contains(file, source.addr) {
		t.Fatalf("the page's file does not name %s", shownAddr)
	}
	check(t, os.WriteFile(filepath.Join(sh.dir, "old.properties"), []byte(file), 0o600))
	replay(t, name, func(command string) (string, bool) {
		return strings.ReplaceAll(sh.run(command), source.addr, shownAddr), true
	})
	if got := source.run("gregor consume orders --from 999 --to end"); got != "1000\n1001\n" {
		t.Errorf("the source ends with %q", got)
	}
}

func TestDisasterRecovery(t *testing.T) {
	t.Parallel()
	primary, sh := startMirrorPair(t)
	sh.run("echo bootstrap.servers=$ADDR >standby.properties; echo bootstrap.servers=" + primary.addr + " >primary.properties")
	// The files have the addresses. The variable keeps a command without -F away from the default port.
	sh.prelude = "set -eu\n" + `gregor() { GREGOR_BOOTSTRAP_SERVER=$ADDR "$BINARY" "$@"; }` + "\n"
	replay(t, "docs/operations/backup.md#a-standby-cluster", func(command string) (string, bool) {
		if strings.Contains(command, "failover") {
			sh.run("until gregor group list | grep -q billing; do sleep 0.1; done") // offsets follow their records
			primary.stop()
			defer primary.run("gregor serve")
		}
		return sh.run(command), true
	})
	sh.run(`gregor mirror delete standby -F primary.properties
gregor mirror delete primary
gregor mirror create primary --source primary.properties --topics '.*' --adopt
gregor mirror status --wait 1m
gregor mirror verify --source primary.properties`)
}
