package manual

import (
	"strings"
	"testing"
)

func TestRestoringFromABucket(t *testing.T) {
	t.Parallel()
	const shown = "file:///mnt/tier"
	sh, url := newShell(t), "file://"+t.TempDir()
	const withoutBroker = `backup) if [ "$2" = restore ]; then "$BINARY" "$@"; else "$BINARY" "$@" -b "$ADDR"; fi ;;`
	sh.prelude = strings.Replace(prelude, "\t*)", "\t"+withoutBroker+"\n\t*)", 1)
	sh.run("gregor serve --backup " + url + " -s gregor.remote.backup.interval.ms=100")
	sh.run(`gregor topic create sessions --config gregor.backup.enable=false
gregor topic create orders
seq 1000 | gregor produce orders
gregor group reset billing --topic orders --to 999
until gregor backup restore ` + url + ` -d restored --dry-run | tr -d '\n' | grep -q '1 group.*orders *1 *1000'; do sleep 0.1; done`)
	sh.stop()
	replay(t, "docs/operations/backup.md#continuous-backup", func(command string) (string, bool) {
		return strings.ReplaceAll(sh.run(strings.ReplaceAll(command, shown, url)), url, shown), true
	})
}
