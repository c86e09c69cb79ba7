package guest

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Share is where the guest has the shared folder. Commands start in it. Reading it is slow, so copy a program to the
// guest's own disk if it runs often.
const Share = "/share"

const (
	qemu = "qemu-system-x86_64"
	// runLimit is shorter than the timeout of the long tests, so that a guest that hangs is stopped and reported.
	runLimit = 30 * time.Minute
)

// Run boots a guest that has the folder share at [Share], and runs the command in it. The output goes to the test's log
// as it is written, and is also returned. Run fails the test unless the command succeeds.
func Run(tb testing.TB, share string, command ...string) string {
	tb.Helper()
	Require(tb)
	cache, job := buildDisk(tb), tb.TempDir()
	var line strings.Builder
	for _, word := range command {
		line.WriteString("'" + strings.ReplaceAll(word, "'", `'\''`) + "' ")
	}
	if err := os.WriteFile(filepath.Join(job, "command"), []byte(line.String()), 0o644); err != nil {
		tb.Fatal(err)
	}
	output, err := os.Create(filepath.Join(job, "output"))
	if err != nil {
		tb.Fatal(err)
	}
	defer output.Close()

	ctx, cancel := context.WithTimeout(tb.Context(), runLimit)
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		out, err := exec.CommandContext(ctx, qemu, arguments(cache, share, job)...).CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		ended <- err
	}()
	var text strings.Builder
	for running := true; running; {
		select {
		case err = <-ended:
			running = false
		case <-time.After(time.Second):
		}
		_, _ = io.Copy(io.MultiWriter(&text, tb.Output()), output)
	}

	status, _ := os.ReadFile(filepath.Join(job, "status"))
	if len(status) == 0 {
		console, _ := os.ReadFile(filepath.Join(job, "console"))
		tb.Fatalf("the command did not finish in the guest; qemu: %v; the guest's console:\n%s", err, console)
	}
	if code := strings.TrimSpace(string(status)); code != "0" {
		tb.Fatalf("the command ended with status %s in the guest", code)
	}
	return text.String()
}

func arguments(cache, share, job string) []string {
	// Newer processors have vector instructions that are slow to emulate.
	accelerator, cpu := "tcg", "Westmere"
	if kvm, err := os.OpenFile("/dev/kvm", os.O_RDWR, 0); err == nil {
		kvm.Close()
		accelerator, cpu = "kvm", "host"
	}
	escape := strings.NewReplacer(",", ",,").Replace
	return []string{
		"-accel", accelerator, "-cpu", cpu, "-smp", "2", "-m", "3G",
		"-nodefaults", "-no-reboot", "-nic", "none", "-display", "none", "-device", "virtio-rng-pci",
		"-serial", "file:" + filepath.Join(job, "console"),
		"-kernel", filepath.Join(cache, "kernel"), "-initrd", filepath.Join(cache, "initrd"),
		// With random addresses, the emulator translates a program and its libraries again at each start.
		"-append", "root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off norandmaps systemd.wants=job.service",
		"-drive", "format=raw,if=virtio,snapshot=on,file=" + escape(filepath.Join(cache, "disk")),
		"-virtfs", "local,mount_tag=share,security_model=none,path=" + escape(share),
		"-virtfs", "local,mount_tag=job,security_model=none,path=" + escape(job),
	}
}
