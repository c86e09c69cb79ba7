package manual

import (
	"strings"
	"testing"
)

func TestRestoringFromABucket(t *testing.T) {
	t.Parallel()
	const shown = "file:///mnt/tier"
	sh, url := newShell(t), "file://"+t.TempDir()
	sh.prelude = strings.Replace(prelude, "\t*)", "\trestore) \"$BINARY\" \"$@\" ;;\n\t*)", 1)
	sh.run("gregor serve -s gregor.remote.url=" + url + " -s gregor.remote.backup.interval.ms=100 " +
		"-s remote.log.manager.task.interval.ms=100 -s log.retention.check.interval.ms=100 -s log.initial.task.delay.ms=0")
	sh.run(`gregor topic create sessions
gregor topic create orders --config remote.storage.enable=true --config local.retention.ms=1
seq 1000 | gregor produce orders
gregor group reset billing --topic orders --to 999
until gregor restore ` + url + ` -d restored --dry-run | tr -d '\n' | grep -q '1 group.*orders *1 *1000'; do sleep 0.1; done`)
	sh.stop()
	replay(t, "docs/operations/restore.md", func(command string) (string, bool) {
		return strings.ReplaceAll(sh.run(strings.ReplaceAll(command, shown, url)), url, shown), true
	})
}
