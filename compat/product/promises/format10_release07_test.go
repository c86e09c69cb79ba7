package promises

import (
	"path/filepath"
	"testing"

	"gregor/compat/harness"
)

func TestFormat10RemembersItsProtection(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(unzip(t, testdata("format10", "additions-0.7.zip")), "secured")
	serve := []string{"serve", "--data-dir", dir, "--listen", harness.FreeAddr(t)}
	_, refusal := harness.RunArgs(t, harness.Binary(t), serve, waitLimit)
	requireText(t, splitLines(refusal), "the data is secured, but these settings lack an authorizer")

	b := harness.Start(t, harness.Config{Dir: dir, Set: []string{"authorizer.class.name=", "log.retention.ms=-1"}})
	requireEqual(t, "the records", connect(t, b).values("orders"), []string{"a"})
}
