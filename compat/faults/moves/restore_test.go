package moves

import (
	"strings"
	"testing"

	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
)

func TestRestoreFromTheBucket(t *testing.T) {
	t.Parallel()
	app := newApplication(t)
	lost := app.newSite(1)
	app.begin(lost.start())
	app.must(app.Stop())

	restored := &site{app: app, bucket: lost.bucket}
	restored.addNode()
	restore := func(flag string) string {
		return app.command("restore", lost.bucket, "--config", restored.configs[0].File, "--force", flag)
	}
	lost.nodes[0].Stop(t)
	if report := restore("--dry-run"); !strings.Contains(report, "there are no later changes") {
		t.Errorf("the report does not know of the clean stop:\n%s", report)
	}
	app.Moved(apptest.Move{Path: inventory.RestoreMoment})
	restore("--yes")
	app.resume(restored.start())
}
