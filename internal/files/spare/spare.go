package spare

import (
	"os"
	"path/filepath"

	"gregor/internal/files/osfile"
)

// holder is the file that has the space.
const holder = ".lock"

// Keep takes the spare space of a log directory, or as much of it as is free. It does nothing on a system that cannot
// allocate beyond the end of a file.
func Keep(dir string) { withHolder(dir, allocate) }

// Use runs step. If the disk is full, it releases the spare space of the log directory, runs step once more, and takes
// back what is left before another program does. step must not call Use or Keep.
func Use(dir string, step func() error) error {
	err := step()
	if !osfile.NoSpace(err) {
		return err
	}
	withHolder(dir, func(f *os.File) {
		if release(f) {
			err = step()
			allocate(f)
		}
	})
	return err
}

// withHolder calls do for one caller at a time, so that none takes back the space that another is about to use.
func withHolder(dir string, do func(*os.File)) {
	unlock, ok := lock(dir)
	if !ok {
		return
	}
	defer unlock()
	f, err := os.OpenFile(filepath.Join(dir, holder), os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer f.Close() // the broker's lock on the file belongs to another descriptor, and stays
	do(f)
}
