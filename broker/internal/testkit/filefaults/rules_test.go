package filefaults_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
)

// A rule is the worst that damage to a kind of file may do to a single broker.
type rule int

const (
	staysWhole   rule = iota + 1 // it serves every record
	keepsWarning                 // it serves every record; the file itself is a warning
	namesOffsets                 // it serves the other records, and names the missing offsets
	refusesStart                 // it names the file, and serves every record once that is moved away
	temporary                    // it exists only during a change, whose own tests cut the power
)

// rules has the kinds as filesByKind names them.
func rules() map[string]rule {
	all := map[string]rule{}
	for _, f := range files {
		all[kindOf(strings.TrimSuffix(f.example, "/"))] = f.rule
	}
	for _, position := range []string{"oldest", "middle", "newest"} {
		all["partition:"+position+".log"] = all["partition:N.log"]
	}
	return all
}

// filesByKind returns the relative paths of the files and the partitions in a data directory.
func filesByKind(t testing.TB, dir string) map[string][]string {
	kinds := map[string][]string{}
	brokertest.Must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		kind := kindOf(path)
		if err != nil || entry.IsDir() && kind != "partition" || isTemporary(path) {
			return err
		}
		if kind == "partition:N.log" {
			kind = "partition:" + positionOf(filepath.Join(dir, path)) + ".log"
		}
		kinds[kind] = append(kinds[kind], path)
		return nil
	}))
	return kinds
}

var (
	partitionName = regexp.MustCompile(`^[a-z_]+-\d+\b(\.0+-stray)?`)
	number        = regexp.MustCompile(`\d+`)
)

func kindOf(path string) string {
	kind := number.ReplaceAllString(partitionName.ReplaceAllString(path, "partition"), "N")
	return strings.ReplaceAll(kind, "/", ":") // a slash would separate subtests
}

// isTemporary reports whether a file exists only during a change. The tests that cut the power cover those.
func isTemporary(path string) bool {
	return slices.Contains([]string{".tmp", ".new", ".deleted", ".cleaned", ".swap"}, filepath.Ext(path))
}

func positionOf(segment string) string {
	all, _ := filepath.Glob(filepath.Join(filepath.Dir(segment), "*.log"))
	switch segment {
	case all[len(all)-1]:
		return "newest"
	case all[0]:
		return "oldest"
	}
	return "middle"
}
