package diskwatch

import "path/filepath"

// Fence makes every later use of a path in a log directory fail with cause. Whatever is at that path is not what the
// broker has opened, and must not get its checkpoints, its deletions or the marker of its clean stop. Open files stay
// usable.
func (f *FS) Fence(dir string, cause error) {
	if d := f.diskOf(filepath.Clean(dir)); d != nil {
		d.fence.CompareAndSwap(nil, &cause)
		d.fail(cause)
		f.wake()
	}
}

// fenced returns the cause that was given to Fence, if any. d may be nil.
func (d *disk) fenced() error {
	if d == nil {
		return nil
	}
	if cause := d.fence.Load(); cause != nil {
		return *cause
	}
	return nil
}

func unlessFenced[T any](f *FS, name string, call func(string) (T, error)) (none T, err error) {
	if err := f.diskOf(name).fenced(); err != nil {
		return none, err
	}
	return call(name)
}
