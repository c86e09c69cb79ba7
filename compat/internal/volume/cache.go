package volume

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/compat/harness"
)

// cache is the volatile write cache of a disk: the command cached-disk. It is a process of its own because a test that
// served its own disk could not be killed while it waits for that disk.
type cache struct {
	program, image, dir string
	slow                bool

	server *exec.Cmd // nil while the power is off
}

var cacheProgram = sync.OnceValues(buildCacheProgram) // a value computed once, never reassigned

func buildCacheProgram() (path string, err error) {
	err = harness.Once("cached-disk", func(cacheDir string) error {
		path = filepath.Join(cacheDir, "bin", "cached-disk")
		return run("go", "build", "-buildvcs=false", "-o", path, "gregor/compat/cmd/cached-disk")
	})
	return path, err
}

func newCache(tb testing.TB, image, dir string) *cache {
	tb.Helper()
	program, err := cacheProgram()
	if err := errors.Join(err, os.Mkdir(dir, 0o700)); err != nil {
		tb.Fatal(err)
	}
	c := &cache{program: program, image: image, dir: dir}
	tb.Cleanup(c.stop)
	return c
}

// device is the file to put a loop device on.
func (c *cache) device() string { return filepath.Join(c.dir, "disk") }

// start serves the image, unless that is being done.
func (c *cache) start() error {
	if c.server != nil {
		return nil
	}
	var stderr bytes.Buffer
	server := exec.Command(c.program, fmt.Sprint("-slow=", c.slow), c.image, c.dir)
	server.Stderr = &stderr
	_, inErr := server.StdinPipe() // closed when this process ends, which ends the server
	stdout, outErr := server.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return err
	}
	if err := server.Start(); err != nil {
		return err
	}
	c.server = server
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		c.stop()
		return fmt.Errorf("starting %s: %w: %s", c.program, err, &stderr)
	}
	return nil
}

// stop drops the writes that were not flushed. The device fails from then on.
func (c *cache) stop() {
	if c.server == nil {
		return
	}
	_ = c.server.Process.Kill() // it may have ended
	_ = c.server.Wait()         // it reports the kill
	c.server = nil
	_ = unix.Unmount(c.dir, unix.MNT_DETACH) // the server may have failed to mount it
}
