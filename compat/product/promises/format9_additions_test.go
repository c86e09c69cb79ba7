package promises

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
)

// unpackAdditions returns a function that gives the path of a file of the fixture.
func unpackAdditions(t *testing.T) func(name string) string {
	root := unzip(t, testdata("format9", "additions.zip"))
	return func(name string) string { return filepath.Join(root, name) }
}

func requireText(t *testing.T, lines []string, want string) {
	t.Helper()
	if got := strings.Join(lines, "\n"); !strings.Contains(got, want) {
		t.Errorf("want %q in:\n%s", want, got)
	}
}

func TestFormat9KeepsAccessRevoked(t *testing.T) {
	t.Parallel()
	path := unpackAdditions(t)
	b := harness.Start(t, harness.Config{Dir: path("secured"), Flags: []string{"--apply", path("state.yaml")}, Set: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	}})
	requireText(t, gregor(t, "health", "--wait", "-b", b.Addr()), "access that was revoked")
	for _, kind := range []string{"user", "acl"} {
		if got := strings.Join(gregor(t, kind, "list", "-b", b.Addr()), "\n"); strings.Contains(got, "app") {
			t.Errorf("the revoked %s is back:\n%s", kind, got)
		}
	}
}

func TestFormat9RefusesAnOlderRevocationList(t *testing.T) {
	t.Parallel()
	path := unpackAdditions(t)
	writeLines(t, path("server.properties"), []string{
		"log.dirs=" + path("secured"), "listeners=SSL://" + harness.FreeAddr(t), "ssl.client.auth=required",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + path("broker.pem"),
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + path("ca.pem"),
		"gregor.ssl.crl.location=" + path("older.crl"),
	})
	_, output := harness.Run(t, harness.Config{File: path("server.properties")}, waitLimit)
	requireText(t, splitLines(output), "is older than the one in effect")
}

func TestFormat9KnowsItsLogDirectories(t *testing.T) {
	t.Parallel()
	path := unpackAdditions(t)
	b := harness.Start(t, harness.Config{Dir: path("disk1") + "," + path("disk2")})
	requireText(t, gregor(t, "health", "--wait", "-b", b.Addr()), "has lost a log directory")

	path = unpackAdditions(t)
	b = harness.Start(t, harness.Config{Dir: path("disk1")})
	requireText(t, gregor(t, "repair", "partitions_lost", "-b", b.Addr()), "no directory has 1 partition")
	lost := readLines(t, path("disk1/gregor-partitions-lost.txt"))
	requireEqual(t, "the lost partitions", lost, []string{"spread-2"})
}

func TestFormat9ContinuesAnOldCopyFromTheBackup(t *testing.T) {
	t.Parallel()
	path := unpackAdditions(t)
	check(t, os.RemoveAll(path("second")))
	check(t, os.Rename(path("second.old"), path("second")))
	b := harness.Start(t, harness.Config{
		Dir: path("data") + "," + path("second"), Flags: []string{"--backup", "file://" + path("bucket")},
		Set: []string{"log.retention.ms=-1", "gregor.archive.dir=" + path("archive")},
	})
	records := gregor(t, "consume", "orders", "-p", "1", "--count", "2", "-b", b.Addr())
	requireEqual(t, "the records", records, []string{"a", "b"})
	requireEqual(t, "the archive", gregor(t, "archive", "cat", "expired", path("archive")), []string{"old"})
}

func TestFormat9Node(t *testing.T) {
	t.Parallel()
	dir := unpackAdditions(t)("node")
	requireText(t, gregor(t, "meta", "get", "/gregor/quorum/listeners", "--data-dir", dir), `"PLAINTEXT"`)
	requireNodeServes(t, dir)
}

// The node is recovered before it starts, because it would otherwise call the addresses that its peers had.
func requireNodeServes(t *testing.T, dir string) {
	t.Helper()
	address := harness.FreeAddr(t)
	gregor(t, "cluster", "recover", "--yes", "--data-dir", dir)
	b := harness.Start(t, harness.Config{
		Dir: dir, Listen: address, Flags: []string{"--cluster", address}, Set: []string{"log.retention.ms=-1"},
	})
	requireEqual(t, "the records", connect(t, b).values("orders"), []string{"a"})
}
