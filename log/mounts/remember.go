package mounts

import (
	"io/fs"
	"os"
	"slices"
	"strings"

	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

const (
	// stateDir is the StateDirectory= of the systemd unit. It is apart from the data, which may be on the late disk.
	stateDir = "/var/lib/gregor-service"
	// rememberedFile has one mount point a line.
	rememberedFile = stateDir + "/mounts"
)

// Remember records the mounts that hold dirs, if the systemd unit has started this process. It is the only evidence
// of a disk that ZFS, a script or the operator mounts.
func Remember(dirs, environ []string) error {
	inUnit := slices.ContainsFunc(environ, func(variable string) bool {
		value, ok := strings.CutPrefix(variable, "STATE_DIRECTORY=")
		return ok && slices.Contains(strings.Split(value, ":"), stateDir)
	})
	if !inUnit {
		return nil
	}
	root := os.DirFS("/")
	known := remembered(root)
	added := slices.DeleteFunc(holding(root, dirs), func(point string) bool { return slices.Contains(known, point) })
	if len(added) == 0 {
		return nil
	}
	return atomicfile.Replace(vfs.OS(), rememberedFile, []byte(strings.Join(append(known, added...), "\n")+"\n"))
}

// holding returns the mount points above dirs, except those that rememberedFile is below too.
func holding(root fs.FS, dirs []string) (points []string) {
	for _, e := range readMounts(root) {
		holds := func(dir string) bool { return isBelow(absolute(root, dir), e.point) }
		if !e.ontoItself() && slices.ContainsFunc(dirs, holds) && !holds(stateDir) {
			points = append(points, e.point)
		}
	}
	slices.Sort(points)
	return slices.Compact(points)
}

func remembered(root fs.FS) (points []string) {
	text, _ := fs.ReadFile(root, rememberedFile[1:]) // what cannot be read is no evidence
	for line := range strings.Lines(string(text)) {
		points = append(points, strings.TrimSpace(line))
	}
	return points
}
