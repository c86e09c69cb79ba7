package logfiles

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/log"
)

// maxDepth reaches the segments from the parent of several data directories, and ends loops of symbolic links.
const maxDepth = 3

// segment is a file to read.
type segment struct {
	path string
	size int64
	base int64 // the offset in the file's name, 0 if it has none
	// follows is set if the segment before this one in the list is its predecessor in the same partition.
	follows bool
}

// find lists the files that paths name, and the segments in the directories that they name.
func find(paths []string) (found []segment, err error) {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			if !info.Mode().IsRegular() || isCompanion(path) {
				return nil, fmt.Errorf("%s is not a segment; name a .log file or its directory", path)
			}
			base, _ := baseOffset(info.Name())
			found = append(found, segment{path: path, size: unpadded(path, info.Size()), base: base})
			continue
		}
		inside, err := findIn(path, maxDepth)
		if err != nil {
			return nil, err
		}
		if len(inside) == 0 {
			return nil, fmt.Errorf("%s has no segments; name a data directory, a partition's directory or a .log file", path)
		}
		found = append(found, inside...)
	}
	return found, nil
}

func findIn(dir string, depth int) ([]segment, error) {
	entries, err := os.ReadDir(dir) // sorted by name, and so by offset
	if err != nil {
		return nil, err
	}
	var own, below []segment
	for _, entry := range entries {
		base, isSegment := baseOffset(entry.Name())
		if !isSegment && entry.Type().IsRegular() || entry.Name() == "lost+found" {
			continue
		}
		path := filepath.Join(dir, entry.Name())
		info, err := os.Stat(path) // follows the link of a partition that was moved to another disk
		switch {
		case err != nil:
			return nil, err
		case isSegment && info.Mode().IsRegular():
			own = append(own, segment{path: path, size: info.Size(), base: base, follows: len(own) > 0})
		case info.IsDir() && depth > 1:
			inside, err := findIn(path, depth-1)
			if err != nil {
				return nil, err
			}
			below = append(below, inside...)
		}
	}
	if len(own) > 0 {
		newest := &own[len(own)-1]
		newest.size = unpadded(newest.path, newest.size)
	}
	return append(own, below...), nil
}

// unpadded is the size of a segment without the zeros that a broker writes ahead of its newest records.
func unpadded(path string, size int64) int64 {
	file, err := os.Open(path)
	if err != nil {
		return size // the scan reports it
	}
	defer file.Close()
	return log.SurveySize(file, size)
}

func baseOffset(name string) (int64, bool) {
	digits, ok := strings.CutSuffix(name, ".log")
	base, err := strconv.ParseUint(digits, 10, 63)
	if !ok || len(digits) != 20 || err != nil {
		return 0, false
	}
	return int64(base), true
}

// isCompanion recognizes the other files of a partition, which would look like damaged segments.
func isCompanion(path string) bool {
	switch filepath.Ext(path) {
	case ".index", ".timeindex", ".txnindex", ".snapshot", ".batches", ".metadata":
		return true
	}
	return strings.HasSuffix(path, "-checkpoint")
}
