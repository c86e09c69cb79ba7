package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"gregor/compat/bench/report"
)

// record is all that the reports of a run are made from.
type record struct {
	About   string
	Targets []string
	Results report.Results
	Skipped []string
	Failed  []string
}

func load(file string) (*record, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var r record
	if err := json.Unmarshal(bytes.TrimPrefix(text, []byte("\ufeff")), &r); err != nil {
		return nil, fmt.Errorf("%s is not a file written by -save: %w", file, err)
	}
	if len(r.Targets) == 0 {
		return nil, fmt.Errorf("%s is not a file written by -save: it names no broker", file)
	}
	return &r, nil
}

// save replaces the file in one step, so that a run that is killed leaves the last complete state.
func (r *record) save(file string) error {
	text, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", append(text, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// print writes the table to the terminal, and the files that were asked for.
func (r *record) print(o *options) error {
	rows := report.Table(r.Results, r.Targets)
	notes := r.About + "\n"
	for _, s := range r.Skipped {
		notes += "\nSkipped: " + strings.ReplaceAll(s, "\n", " ") + "\n"
	}
	for _, f := range r.Failed {
		notes += "\nFailed: " + strings.ReplaceAll(f, "\n", " ") + "\n"
	}
	fmt.Printf("\n%s\n%s", report.Text(rows), notes)
	var err error
	if o.out != "" {
		err = os.WriteFile(o.out, []byte("# Benchmark\n\n"+report.Markdown(rows)+"\n"+notes), 0o644)
	}
	if o.summary != "" {
		err = errors.Join(err, os.MkdirAll(o.summary, 0o755),
			os.WriteFile(filepath.Join(o.summary, "benchmark.md"), []byte(report.Summary(r.Results)+"\n"+notes), 0o644),
			os.WriteFile(filepath.Join(o.summary, "benchmark.svg"), []byte(report.Chart(r.Results)), 0o644))
	}
	return err
}
