package moves

import (
	"errors"
	"strings"
	"testing"

	"gregor/compat/internal/poll"
	"gregor/internal/inventory"
)

func TestRestoreFromTheBucket(t *testing.T) {
	t.Parallel()
	app := newApplication(t)
	lost := app.newSite(1)
	lost.configs[0].Set = []string{"gregor.remote.backup.interval.ms=1000"}
	app.begin(lost.start())
	app.must(app.Stop())

	restored := &site{app: app, bucket: lost.bucket}
	restored.addNode()
	restore := func(flag string) string {
		return app.command("restore", lost.bucket, "--config", restored.configs[0].File, "--force", flag)
	}
	poll.Until(t, hangLimit, func() error { // the schema was registered after all settings
		if !strings.Contains(restore("--dry-run"), " 1 schema subject") {
			return errors.New("the backup is older than the application")
		}
		return nil
	})
	lost.nodes[0].Stop(t)
	app.moved(inventory.Restore, restore("--dry-run"))
	restore("--yes")
	app.resume(restored.start())
}
