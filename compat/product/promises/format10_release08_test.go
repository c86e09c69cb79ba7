package promises

import (
	"path/filepath"
	"testing"

	"gregor/compat/harness"
)

func unpackRelease08(t *testing.T, broker string) string {
	return filepath.Join(unzip(t, testdata("format10", "additions-0.8.zip")), broker)
}

// refusalOf returns the output of a start that must fail.
func refusalOf(t *testing.T, dir string, settings ...string) []string {
	t.Helper()
	args := []string{"serve", "--data-dir", dir, "--listen", harness.FreeAddr(t)}
	for _, setting := range settings {
		args = append(args, "--set", setting)
	}
	_, output := harness.RunArgs(t, harness.Binary(t), args, waitLimit)
	return splitLines(output)
}

func TestFormat10RecognizesAPowerCut(t *testing.T) {
	t.Parallel()
	const ceiling = 2097154
	dir := unpackRelease08(t, "cut")
	// A running broker drops this report once it is a day old.
	report := gregor(t, "meta", "get", "/gregor/losses/yxq8CCxET3O0-PLFh2VHUg-0-1-power_cut", "--data-dir", dir)
	requireText(t, report, `"cause":"power_cut","offset":2,"next":1048578`)

	settings := []string{"log.retention.ms=-1", "log.message.timestamp.after.max.ms=9223372036854775807"}
	c := connect(t, harness.Start(t, harness.Config{Dir: dir, Set: settings}))
	requireEqual(t, "the records around the gap", c.values("orders"), []string{"a", "b", "c"})
	if offset := c.produce(c.newProducer(nil), "orders", 0, "d"); offset < ceiling {
		t.Errorf("after another power cut, a new record has the offset %d, below the ceiling %d", offset, ceiling)
	}
}

func TestFormat10KnowsANodeAndItsTrim(t *testing.T) {
	t.Parallel()
	dir := unpackRelease08(t, "node")
	requireText(t, refusalOf(t, dir), "node of a cluster")
	requireText(t, gregor(t, "meta", "get", "/gregor/bounds/xrZTqnbrSY26XqT3rJYC0g-0", "--data-dir", dir), `"start":2`)
	requireNodeServes(t, dir)
}

func TestFormat10RemembersTheValuesOfItsProtection(t *testing.T) {
	t.Parallel()
	dir := unpackRelease08(t, "secured")
	settings := []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"log.retention.ms=-1",
	}
	requireText(t, refusalOf(t, dir, settings...), "these settings lack delete.topic.enable=false")

	b := harness.Start(t, harness.Config{Dir: dir, Set: append(settings, "delete.topic.enable=false")})
	requireEqual(t, "the records", connect(t, b).values("orders"), []string{"a"})
}
