package mounts

import (
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

const rootDisk = "20 1 8:1 / / rw\n"

func file(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }

func link(to string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(to), Mode: fs.ModeSymlink} }

func TestGuardRefusesANewClusterBelowAnAbsentDisk(t *testing.T) {
	for _, c := range []struct {
		name, dirs, mounts string
		refused            bool
	}{
		{"mount point", "/mnt/a", "", true},
		{"below it", "/mnt/a/b/c", "", true},
		{"dangling link", "/var/lib/gregor", "", true},
		{"link in fstab", "/mnt/real/data", "", true},
		{"space", "/mnt/my disk", "", true},
		{"mount unit", "/srv/data", "", true},
		{"remembered", "/tank/gregor", "", true},
		{"old copy below a remembered disk", "/tank/used", "", true},
		{"ReadWritePaths", "/mnt/a", "21 20 8:1 /mnt/a /mnt/a rw", true},
		{"beside a new directory", "/new,/mnt/a", "", true},

		{"mounted", "/var/lib/gregor", "21 20 8:2 / /mnt/a rw", false},
		{"mounted, with ReadWritePaths", "/mnt/a", "21 20 8:2 / /mnt/a ro\n22 21 8:2 / /mnt/a rw", false},
		{"mounted through a link", "/mnt/real/data", "21 20 8:2 / /mnt/real rw", false},
		{"remembered and mounted", "/tank/used", "21 20 0:40 / /tank rw", false},
		{"bind mount", "/mnt/a", "21 20 8:1 /other /mnt/a rw", false},
		{"bound to itself", "/self", "21 20 8:1 /self /self rw", false},
		{"similar name", "/mnt/ab", "", false},
		{"comment", "/old", "", false},
		{"stale entry above data", "/mnt/a/used", "", false},
		{"second disk", "/used,/mnt/a", "", false},
	} {
		root := fstest.MapFS{
			"etc/fstab": file("LABEL=r / ext4\nLABEL=s none swap\n#LABEL=o /old xfs\nLABEL=a\t/mnt/a/ xfs nofail\n\n" +
				"LABEL=b /mnt/my\\040disk xfs\nLABEL=c /alias xfs\n/self /self none bind\n"),
			"etc/systemd/system/local-fs.target.wants/srv.mount": file("[Mount]\nWhat=/dev/sdd\nWhere = /srv\n"),

			"proc/self/mountinfo":        file(rootDisk + c.mounts),
			"var/lib/gregor":             link("../../mnt/a/gregor"),
			rememberedFile[1:]:           file("# /used\n\n/tank\r\n"),
			"tank/used/meta.properties":  file(""),
			"alias":                      link("/mnt/real"),
			"used/meta.properties":       file(""),
			"mnt/a/used/meta.properties": file(""),
		}
		if _, err := guard(root, strings.Split(c.dirs, ","), slog.New(slog.DiscardHandler)); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want refused=%v", c.name, err, c.refused)
		}
	}
}

func TestSecondDiskOpensOnceItIsMounted(t *testing.T) {
	dir := t.TempDir()
	root := fstest.MapFS{
		"etc/fstab":            file("LABEL=a " + dir + " xfs"),
		"proc/self/mountinfo":  file(rootDisk),
		"used/meta.properties": file(""),
	}
	fsys, err := guard(root, []string{"/used", dir}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fsys.Lock(filepath.Join(dir, ".lock")); err == nil || !strings.Contains(err.Error(), "mount "+dir) {
		t.Fatalf("before the mount: %v", err)
	}
	root["proc/self/mountinfo"] = file(rootDisk + "21 20 8:2 / " + dir + " rw")
	lock, err := fsys.Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		t.Fatal(err)
	}
	lock.Close()
}

func TestOnlyAnEmptyBrokerWaitsForTheDiskOfItsBackup(t *testing.T) {
	root := fstest.MapFS{
		"etc/fstab":            file("LABEL=b /backup xfs nofail"),
		"proc/self/mountinfo":  file(rootDisk),
		"used/meta.properties": file(""),
	}
	for dir, refused := range map[string]bool{"/new": true, "/used": false} {
		if err := checkBackup(root, []string{dir}, "/backup/gregor"); (err != nil) != refused {
			t.Errorf("%s: got %v, want refused=%v", dir, err, refused)
		}
	}
}

func TestOnlyTheDisksOfTheDataAreRemembered(t *testing.T) {
	root := fstest.MapFS{
		mountTable: file(rootDisk + "21 20 8:2 / /var rw\n22 21 8:2 /lib/gregor /var/lib/gregor rw\n" +
			"23 20 0:40 / /tank rw\n24 20 8:3 / /other rw\n"),
		"linked": link("/tank/gregor"),
	}
	if got := holding(root, []string{"/var/lib/gregor", "/linked", "/data"}); len(got) != 1 || got[0] != "/tank" {
		t.Errorf("got %q, want /tank", got)
	}
}

func TestCommandsRefuseAnOldCopyBesideASoundDisk(t *testing.T) {
	root := fstest.MapFS{
		mountTable:             file(rootDisk),
		rememberedFile[1:]:     file("/tank\n"),
		"tank/meta.properties": file(""),
		"used/meta.properties": file(""),
	}
	if err := check(root, "/used", "/tank"); err == nil || !strings.Contains(err.Error(), "outdated") {
		t.Errorf("got %v", err)
	}
	delete(root, rememberedFile[1:])
	if err := check(root, "/used", "/tank"); err != nil {
		t.Errorf("after the disk was given up: %v", err)
	}
}
