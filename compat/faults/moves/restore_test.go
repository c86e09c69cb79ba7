package moves

import (
	"testing"

	"gregor/internal/inventory"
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
	app.moved(inventory.RestoreMoment, restore("--dry-run"))
	restore("--yes")
	app.resume(restored.start())
}
