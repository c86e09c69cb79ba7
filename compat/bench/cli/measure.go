package main

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"gregor/compat/bench/target"
)

// measurements are the runs of one command.
type measurements struct {
	seconds, cpuSeconds []float64
	peakRSS             int64 // bytes
}

// add runs cmd with its standard output in a file.
func (m *measurements) add(cmd *exec.Cmd, output string) error {
	file, err := os.Create(output)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := target.Settle(filepath.Dir(output)); err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = file, os.Stderr
	began := time.Now()
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%v: %w", cmd, err)
	}
	state := cmd.ProcessState
	m.seconds = append(m.seconds, time.Since(began).Seconds())
	m.cpuSeconds = append(m.cpuSeconds, (state.UserTime() + state.SystemTime()).Seconds())
	m.peakRSS = max(m.peakRSS, state.SysUsage().(*syscall.Rusage).Maxrss<<10)
	return nil
}

// writeLines writes lines of random letters, the same in every run.
func writeLines(path string, count, size int) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w, random, line := bufio.NewWriterSize(file, 1<<20), rand.NewChaCha8([32]byte{}), make([]byte, size)
	for range count {
		random.Read(line)
		for i, b := range line {
			line[i] = 'a' + b%26
		}
		line[size-1] = '\n'
		w.Write(line) // Flush returns the error
	}
	return errors.Join(w.Flush(), file.Close())
}
