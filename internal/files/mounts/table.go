package mounts

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

const mountTable = "proc/self/mountinfo"

// Mount is a file system that the machine is set up to mount, or that has held the service's data.
type Mount struct {
	Point string
	File  string // that asks for it
}

// Absent returns the mounts that have not happened.
func Absent() []Mount { return absent(os.DirFS("/")) }

func absent(root fs.FS) []Mount {
	wanted := configured(root)
	if len(wanted) == 0 {
		return nil
	}
	table := readTable(root, mountTable)
	if len(table) == 0 {
		return nil
	}
	present := mounted(table)
	return slices.DeleteFunc(wanted, func(m Mount) bool {
		// The literal path comes first, because a look at a mounted network share can hang.
		return present[m.Point] || present[resolve(root, m.Point)]
	})
}

func configured(root fs.FS) (all []Mount) {
	add := func(what, where, file string) {
		if where = path.Clean(where); path.IsAbs(where) && where != "/" && where != path.Clean(what) {
			all = append(all, Mount{where, "/" + file})
		}
	}
	for _, row := range readTable(root, "etc/fstab") {
		if len(row) >= 2 {
			add(row[0], row[1], "etc/fstab")
		}
	}
	units, _ := fs.Glob(root, "etc/systemd/system/*/*.mount") // the pattern is valid
	for _, unit := range units {
		text, _ := fs.ReadFile(root, unit) // what cannot be read is no evidence
		settings := map[string]string{}
		for line := range strings.Lines(string(text)) {
			key, value, _ := strings.Cut(line, "=")
			settings[strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
		add(settings["What"], settings["Where"], unit)
	}
	for _, point := range remembered(root) {
		add("", point, rememberedFile[1:])
	}
	return all
}

// mounted returns the mount points in mountinfo; see proc(5). It leaves out directories that are mounted onto
// themselves, which is what ReadWritePaths= does to an empty mount point.
func mounted(table [][]string) map[string]bool {
	type entry struct{ parent, device, source, point string }
	byID := map[string]entry{}
	for _, row := range table {
		if len(row) >= 5 {
			byID[row[0]] = entry{row[1], row[2], row[3], row[4]}
		}
	}
	points := map[string]bool{}
	for _, e := range byID {
		parent := byID[e.parent]
		covered := path.Join(parent.source, strings.TrimPrefix(e.point, parent.point))
		if e.device != parent.device || e.source != covered {
			points[e.point] = true
		}
	}
	return points
}

// readTable reads the format of fstab and mountinfo.
func readTable(root fs.FS, name string) (rows [][]string) {
	text, _ := fs.ReadFile(root, name) // what cannot be read is no evidence
	escapes := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(string(text)) {
		row := strings.Fields(line)
		if len(row) == 0 || row[0][0] == '#' {
			continue
		}
		for i := range row {
			row[i] = escapes.Replace(row[i])
		}
		rows = append(rows, row)
	}
	return rows
}

// resolve follows the links in an absolute path. Unlike filepath.EvalSymlinks, it accepts a target that is missing.
func resolve(root fs.FS, name string) string {
	const maxLinks = 40
	resolved, rest := "/", strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(resolved, rest[0])
		rest = rest[1:]
		target, err := fs.ReadLink(root, next[1:])
		if err != nil || links == maxLinks {
			resolved = next
			continue
		}
		links++
		if path.IsAbs(target) {
			resolved = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return resolved
}
