package store

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// SetAside renames the quorum directory, so that the node can join anew, and returns its new path.
func SetAside(dir string) (string, error) {
	if _, err := claim(dir); err != nil {
		return "", err
	}
	return moveAside(dir)
}

func moveAside(dir string) (string, error) {
	for n := 1; ; n++ {
		path := filepath.Join(dir, asidePrefix+strconv.Itoa(n))
		if _, err := os.Lstat(path); err != nil {
			return path, rename(filepath.Join(dir, DirName), path)
		}
	}
}

func isAside(name string) bool {
	number, ok := strings.CutPrefix(name, asidePrefix)
	_, err := strconv.ParseUint(number, 10, 32)
	return ok && err == nil
}

// Aside is a quorum directory that was set aside. It tells what the node knew before it joined anew.
type Aside struct {
	Path     string
	Identity Identity
}

// Unreviewed returns the directories that were set aside, have a readable identity, and are not marked as reviewed.
// A damaged one whose files name two identities is listed with each.
func Unreviewed(dir string) (list []Aside, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !isAside(e.Name()) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if _, err := os.Lstat(filepath.Join(path, reviewedFile)); err == nil {
			continue
		}
		for _, id := range identities(path) {
			list = append(list, Aside{Path: path, Identity: id})
		}
	}
	return list, err
}

// Read is like ReadOffline.
func (a Aside) Read() (*Contents, error) { return read(a.Path) }

// MarkReviewed durably takes the directory off the list of Unreviewed.
func (a Aside) MarkReviewed() error {
	if err := writeFile(filepath.Join(a.Path, reviewedFile), nil); err != nil {
		return err
	}
	return syncDir(a.Path)
}
