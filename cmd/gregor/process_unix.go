//go:build unix

package main

import (
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// fewFiles is a number of open files that a broker with some hundred partitions and connections gets short of.
const fewFiles = 4096

// raiseFileLimit lifts the limit of open files to what the system allows, and says so when that is little.
func raiseFileLimit(logger *slog.Logger) {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		logger.Warn("the limit of open files cannot be read", "error", err)
		return
	}
	if l.Cur < l.Max {
		raised := l
		raised.Cur = l.Max
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &raised); err == nil {
			l = raised
		}
	}
	if l.Cur < fewFiles {
		logger.Warn("few files may be open at a time; raise the hard limit (ulimit -Hn, LimitNOFILE=)", "limit", l.Cur, "wanted", fewFiles)
	}
}

// notify delivers the signals that serve acts on.
func notify() (<-chan os.Signal, func()) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	return signals, func() { signal.Stop(signals) }
}

// hangUp sends SIGHUP.
func hangUp(pid int) error { return syscall.Kill(pid, syscall.SIGHUP) }

// adoptedBy reports whether parent has taken this process over from one that has ended. The number cannot tell: PID 1
// may be the real parent in a container, and a subreaper has any number. But a process is in the session of the one
// that started it, unless it leads its own. In doubt, the parent counts as the real one.
func adoptedBy(parent int) bool {
	if parent == 0 { // it is outside the PID namespace
		return false
	}
	own, err := unix.Getsid(0)
	if err != nil || own == os.Getpid() {
		return false
	}
	parents, err := unix.Getsid(parent)
	return err == nil && parents != own
}

func parentEnded(parent int) bool { return os.Getppid() != parent }
