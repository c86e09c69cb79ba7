package main

import (
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/windows"
)

// raiseFileLimit does nothing where there is no such limit.
func raiseFileLimit(*slog.Logger) {}

// notify delivers the signals that serve acts on.
func notify() (<-chan os.Signal, func()) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM) // Go reports a closed console window as SIGTERM
	return signals, func() { signal.Stop(signals) }
}

// hangUp cannot be done where there is no such signal.
func hangUp(int) error { return errors.ErrUnsupported }

// adoptedBy reports whether the parent has ended already. No other process takes its place on Windows.
func adoptedBy(parent int) bool { return parentEnded(parent) }

// parentEnded looks at the process itself, because Windows keeps the parent's ID after its end. In doubt, it runs.
func parentEnded(parent int) bool {
	if parent <= 0 {
		return false
	}
	process, err := windows.OpenProcess(windows.SYNCHRONIZE|windows.PROCESS_QUERY_LIMITED_INFORMATION, false, uint32(parent))
	if err != nil {
		return errors.Is(err, windows.ERROR_INVALID_PARAMETER) // there is no such process
	}
	defer windows.CloseHandle(process)
	if event, _ := windows.WaitForSingleObject(process, 0); event == windows.WAIT_OBJECT_0 {
		return true
	}
	return creationTime(process) > creationTime(windows.CurrentProcess()) // a later process has taken the ID
}

// creationTime returns 0 if it is not known.
func creationTime(process windows.Handle) int64 {
	var created, unused windows.Filetime
	if windows.GetProcessTimes(process, &created, &unused, &unused, &unused) != nil {
		return 0
	}
	return created.Nanoseconds()
}
