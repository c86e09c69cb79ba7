package main

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gregor/compat/bench/report"
	"gregor/compat/bench/work"
)

func TestSuitesNameWorkloads(t *testing.T) {
	names, err := suite("summary") // it contains headline
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if !slices.ContainsFunc(work.All(), func(w work.Workload) bool { return w.Name == name }) {
			t.Errorf("no workload %s", name)
		}
	}
}

func TestSavedResults(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.json")
	want := &record{
		About: "a machine", Targets: []string{report.Gregor}, Failed: []string{"one run"},
		Results: report.Results{"ack/p50": {report.Gregor: {0.25, 0.5}}},
	}
	if err := want.save(file); err != nil {
		t.Fatal(err)
	}
	saved, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	edited := "\ufeff" + strings.ReplaceAll(string(saved), "\n", "\r\n")
	for text, valid := range map[string]bool{string(saved): true, edited: true, "": false, "{}": false} {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		got, err := load(file)
		if valid != (err == nil) || valid && !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v", text, got, err)
		}
	}
}
