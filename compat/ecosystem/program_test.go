package ecosystem

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"gregor/compat/harness"
	"gregor/compat/internal/maven"
	"gregor/compat/jars"
)

// program is a Java program that keeps its log and its temporary folder over restarts.
type program struct {
	classPath, class string
	dir              string
	log              *os.File
	cmd              *exec.Cmd // nil while it is stopped
}

// newProgram does not start the program. The end of the test kills it, and shows its log if the test failed.
func newProgram(t *testing.T, classPath, class string) *program {
	t.Helper()
	p := &program{classPath: classPath, class: class, dir: t.TempDir()}
	var err error
	p.log, err = os.Create(filepath.Join(p.dir, "log"))
	must(t, err)
	t.Cleanup(func() {
		p.stop(syscall.SIGKILL)
		p.log.Close()
		if t.Failed() {
			text, _ := os.ReadFile(p.log.Name())
			t.Logf("end of the log of %s:\n%s", class, text[max(0, len(text)-20000):])
		}
	})
	return p
}

// compile is newProgram for a class in compat/java.
func compile(t *testing.T, set maven.Set, class string) *program {
	t.Helper()
	classPath, err := set.Compile(t.Context(), filepath.Join(harness.CompatDir(t), "java", class+".java"))
	must(t, err)
	return newProgram(t, classPath, class)
}

func (p *program) start(t *testing.T, args ...string) {
	t.Helper()
	cmd := jars.Java(context.Background(), p.classPath, p.class, args...)
	cmd.Args = slices.Insert(cmd.Args, 1,
		"-Djava.io.tmpdir="+p.dir, // a killed JVM leaves its native libraries there
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dorg.slf4j.simpleLogger.showDateTime=true")
	cmd.Stdout, cmd.Stderr = p.log, p.log
	must(t, cmd.Start())
	p.cmd = cmd
}

// stop sends a signal, and waits until the process has ended.
func (p *program) stop(signal syscall.Signal) {
	if p.cmd == nil {
		return
	}
	process := p.cmd.Process
	_ = process.Signal(signal)
	timer := time.AfterFunc(patience, func() { _ = process.Kill() })
	defer timer.Stop()
	_ = p.cmd.Wait()
	p.cmd = nil
}
