package promises

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/compat/harness"
)

func unpackRelease06(t *testing.T) string {
	return unzip(t, testdata("format10", "additions-0.6.zip"))
}

func TestFormat10RemembersStaticSettings(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Config{Dir: filepath.Join(unpackRelease06(t), "restored")})
	requireEqual(t, "the records", connect(t, b).values("orders"), []string{"a"})
	_, health := harness.RunArgs(t, harness.Binary(t), []string{"health", "-b", b.Addr()}, waitLimit)
	requireText(t, splitLines(health), "had log.retention.ms=-1")
	requireText(t, splitLines(health), "had a backup")
}

func TestFormat10KeepsSchemaIDsAndGroupSettings(t *testing.T) {
	t.Parallel()
	root, registry := unpackRelease06(t), harness.FreeAddr(t)
	config := format9Config(root, "restored")
	config.Flags = append(config.Flags, "--registry", registry)
	b := harness.Start(t, config)
	gregor(t, "health", "--wait", "-b", b.Addr())

	schema := filepath.Join(root, "new.avsc")
	check(t, os.WriteFile(schema, []byte(`"long"`), 0o644))
	created := gregor(t, "schema", "create", ":.unknown:new-value", schema, "--registry", "http://"+registry)
	requireText(t, created, "with id 100001")
	settings := gregor(t, "config", "describe", "--group", "quiet", "-b", b.Addr())
	requireText(t, settings, "gregor.warnings.enable  group   false")
}

func TestFormat10StaysSecured(t *testing.T) {
	dir := filepath.Join(unpackRelease06(t), "secured")
	t.Setenv("IN_GREGOR_IMAGE", "true")
	t.Setenv("KAFKA_DATA_DIR", dir)
	serve := []string{"serve", "--kafka-env", "--listen", harness.FreeAddr(t)}
	_, refusal := harness.RunArgs(t, harness.Binary(t), serve, waitLimit)
	requireText(t, splitLines(refusal), "settings/server.properties has secured the data in "+dir)

	check(t, os.Remove(filepath.Join(dir, "gregor-secured-by")))
	b := harness.Start(t, harness.Config{Dir: dir, Set: []string{"log.retention.ms=-1"}})
	requireEqual(t, "the records", connect(t, b).values("orders"), []string{"a"})
}
