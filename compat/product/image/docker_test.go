package image

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/machine"
	"gregor/compat/internal/poll"
)

// TestDocker runs each script in testdata/docker. They publish the ports that the manual names, so they take turns.
func TestDocker(t *testing.T) {
	long.Only(t)
	image := fmt.Sprint("gregor-test-", os.Getpid())
	var dir string
	command := func(args ...string) *exec.Cmd { return exec.Command(args[0], args[1:]...) }
	if command("docker", "info").Run() == nil {
		dir = collectFiles(t)
		output(t, command("docker", "build", "--tag", image, filepath.Dir(harness.CompatDir(t))))
		t.Cleanup(func() { output(t, command("docker", "rmi", image)) })
	} else {
		machine.Require(t)
		dir = collectFiles(t)
		command = startDocker(t, dir).Command
		output(t, command("env", "--chdir", dir, "sh", "-eu", "machine-build.sh", image))
	}

	scripts, err := os.ReadDir(filepath.Join(dir, "docker"))
	must(t, err)
	for _, script := range scripts {
		t.Run(strings.TrimSuffix(script.Name(), ".sh"), func(t *testing.T) {
			cmd := command("env", "--chdir", dir, "timeout", "10m", "bash", "scenario.sh", image, "docker/"+script.Name())
			cmd.WaitDelay = time.Second
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		})
	}
}

// startDocker returns a machine that runs Docker, and has the folder at the same path.
func startDocker(t *testing.T, dir string) *machine.Machine {
	m := machine.New(t, "docker", dir, dir)
	m.PowerOn()
	m.Serve("dockerd")
	poll.Until(t, poll.Limit, func() error { return m.Command("docker", "info").Run() })
	return m
}

// collectFiles returns a folder with all that the scripts need, since a machine has neither Go nor the checkout.
func collectFiles(t *testing.T) string {
	dir := t.TempDir()
	cmd := exec.Command("sh", "-euc", `
		testdata=compat/product/image/testdata
		mkdir -p "$0/bin" "$0/cmd/gregor"
		cp -R Dockerfile compose.yaml compose.cluster.yaml go.mod go.sum $testdata/*.sh $testdata/docker "$0"
		cp -R cmd/gregor/packaging "$0/cmd/gregor"
		cp "$1" "$0/bin/gregor"
		CGO_ENABLED=0 go -C $testdata/testcontainers build -ldflags -s -o "$0/bin/testcontainers"`, dir, harness.Binary(t))
	cmd.Dir = filepath.Dir(harness.CompatDir(t))
	output(t, cmd)
	return dir
}
