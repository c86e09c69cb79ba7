package mounts

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

const mountTable = "proc/self/mountinfo"

// entry is a line of mountinfo; see proc(5).
type entry struct {
	device, point string
	root          string // the directory of the file system that is mounted
	kind, source  string
	options       []string // of the file system
	parent        *entry   // empty if the parent is outside the process's root
}

type table []*entry

func readMounts(root fs.FS) (t table) {
	rows := slices.DeleteFunc(readTable(root, mountTable), func(row []string) bool { return len(row) < 5 })
	byID := map[string]*entry{}
	for _, row := range rows {
		e := &entry{device: row[2], root: row[3], point: row[4], parent: &entry{}}
		if at := slices.Index(row, "-"); at >= 0 && at+2 < len(row) {
			e.kind, e.source, e.options = row[at+1], row[at+2], strings.Split(row[len(row)-1], ",")
		}
		byID[row[0]] = e
		t = append(t, e)
	}
	for i, row := range rows {
		if parent := byID[row[1]]; parent != nil {
			t[i].parent = parent
		}
	}
	return t
}

// ontoItself reports whether the mount shows the directory that it covers. That is what ReadWritePaths= does to an
// empty mount point.
func (e *entry) ontoItself() bool {
	if e.device != e.parent.device {
		return false
	}
	below := strings.TrimPrefix(e.point, e.parent.point)
	if e.isNFS() { // its root is always "/", and its source has the path
		return path.Clean(e.source) == path.Join(e.parent.source, below)
	}
	return e.root == path.Join(e.parent.root, below)
}

func (e *entry) isNFS() bool { return e.kind == "nfs" || e.kind == "nfs4" }

// subvolume returns the option that names a btrfs subvolume. All subvolumes have one device number.
func (e *entry) subvolume() string {
	for _, option := range e.options {
		if strings.HasPrefix(option, "subvolid=") {
			return option
		}
	}
	return ""
}

// has reports whether m is mounted at point.
func (t table) has(m Mount, point string) bool {
	return slices.ContainsFunc(t, func(e *entry) bool {
		switch {
		case e.point != point:
			return false
		case !e.ontoItself():
			return true
		case e.isNFS(): // an export can be mounted at its own place in another one
			return strings.Contains(m.source, ":")
		}
		// So can a subvolume.
		return m.isSubvolume && e.subvolume() != e.parent.subvolume()
	})
}

// holder returns the innermost mount at or above dir, or an empty entry.
func (t table) holder(dir string) *entry {
	found := &entry{}
	for _, e := range t {
		if isBelow(dir, e.point) && len(e.point) >= len(found.point) && !e.ontoItself() {
			found = e
		}
	}
	return found
}

// conceals reports whether a mount at point could be missing from the table although its disk is there. Nothing can be
// written to the bare mount point in those places either.
func (t table) conceals(point string) bool {
	e := t.holder(point)
	onDemand := e.kind == "autofs" && slices.Contains(e.options, "indirect")
	sandboxed := strings.HasSuffix(e.root, "/inaccessible/dir") // by ProtectHome= or InaccessiblePaths=
	return onDemand || sandboxed
}
