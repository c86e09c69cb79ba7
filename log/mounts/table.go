package mounts

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// Mount is a file system that the machine is set up to mount, or that has held the service's data.
type Mount struct {
	Point string
	File  string // that asks for it

	source      string
	isSubvolume bool
}

// Absent returns the mounts that have not happened.
func Absent() []Mount {
	root := os.DirFS("/")
	return absent(root, readMounts(root))
}

func absent(root fs.FS, mounted table) []Mount {
	if len(mounted) == 0 {
		return nil
	}
	return slices.DeleteFunc(configured(root, mounted), func(m Mount) bool {
		// The literal path comes first, because a look at a mounted network share can hang.
		if mounted.has(m, m.Point) || mounted.conceals(m.Point) {
			return true
		}
		point := resolve(root, m.Point)
		boundToItself := path.IsAbs(m.source) && resolve(root, m.source) == point
		return boundToItself || mounted.has(m, point) || mounted.conceals(point)
	})
}

func configured(root fs.FS, mounted table) (all []Mount) {
	// A container cannot mount devices. Such entries come from the machine that its image was made of.
	withoutDevices := inContainer(root, mounted)
	add := func(what, where, options, file string) {
		where = path.Clean(where)
		if !path.IsAbs(where) || where == "/" || (withoutDevices && isDevice(what)) {
			return
		}
		all = append(all, Mount{Point: where, File: "/" + file, source: what, isSubvolume: strings.Contains(options, "subvol")})
	}
	for _, row := range readTable(root, "etc/fstab") {
		row = append(row, "", "", "") // the last fields may be left out
		add(row[0], row[1], row[3], "etc/fstab")
	}
	units, _ := fs.Glob(root, "etc/systemd/system/*/*.mount") // the pattern is valid
	for _, unit := range units {
		text, _ := fs.ReadFile(root, unit) // what cannot be read is no evidence
		settings := map[string]string{}
		for line := range strings.Lines(string(text)) {
			key, value, _ := strings.Cut(line, "=")
			settings[strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
		add(settings["What"], settings["Where"], settings["Options"], unit)
	}
	for _, point := range remembered(root) {
		add("", point, "", rememberedFile[1:])
	}
	return all
}

// inContainer looks for the files that Podman, a container's systemd and Docker create. Docker's is not enough, because
// it is also on virtual machines that were made from a container.
func inContainer(root fs.FS, mounted table) bool {
	exists := func(name string) bool {
		_, err := fs.Stat(root, name)
		return err == nil
	}
	onImage := slices.ContainsFunc(mounted, func(e *entry) bool { return e.point == "/" && e.kind == "overlay" })
	return exists("run/.containerenv") || exists("run/systemd/container") || (onImage && exists(".dockerenv"))
}

func isDevice(source string) bool {
	return slices.ContainsFunc([]string{"/dev/", "UUID=", "LABEL=", "PARTUUID=", "PARTLABEL="}, func(prefix string) bool {
		return strings.HasPrefix(source, prefix)
	})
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
