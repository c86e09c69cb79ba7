package log

import (
	"path/filepath"
	"testing"

	"gregor/log/vfs/faultfs"
)

func TestCopiesOfOrdinaryCrashesExpireWithTheLog(t *testing.T) {
	o := rolledOptions(faultfs.New(newFS(t)))
	l, _ := rolled(t, o, 5)
	stays := map[string]bool{
		l.keptName(6, tornExt):           false,
		l.keptName(7, tornExt):           true,
		fileName(6, "-1"+UnconfirmedExt): false,
		fileName(7, "-1"+UnconfirmedExt): true,
		l.keptName(6, savedExt):          true,
	}
	for name := range stays {
		must(t, writeFile(o.FS, filepath.Join(o.Dir, name), []byte("records")))
	}
	must(t, l.AdvanceStart(7))
	for name, want := range stays {
		if _, err := o.FS.Stat(filepath.Join(o.Dir, name)); (err == nil) != want {
			t.Errorf("%s should stay: %t; got %v", name, want, err)
		}
	}
}
