package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/compat/bench/report"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

func TestSuitesNameWorkloads(t *testing.T) {
	for _, name := range []string{"summary", "headline", "steady", "manual"} {
		o, err := parse([]string{"-from", "saved.json", "-suite", name})
		if err != nil {
			t.Fatal(err)
		}
		all := append(o.steady.Workloads(true), work.All()...)
		for _, wanted := range o.suite.names {
			if !slices.ContainsFunc(all, func(w work.Workload) bool { return w.Name == wanted }) {
				t.Errorf("%s: no workload %s", name, wanted)
			}
		}
	}
}

// A figure without a row would be measured and never shown.
func TestWorkloadsOfSuitesHaveRows(t *testing.T) {
	rows := report.Metrics()
	for name, s := range suites() {
		for _, w := range s.own {
			if !slices.ContainsFunc(rows, func(m report.Metric) bool { return strings.HasPrefix(m.Key, w.Name+"/") }) {
				t.Errorf("suite %s: the table has no row for %s", name, w.Name)
			}
		}
	}
}

func TestFeaturesRunOnlyOnGregorAndItsBase(t *testing.T) {
	o, err := parse([]string{"-from", "saved.json", "-suite", "features", "-base", "old", "-run", "^produce"})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{report.Gregor, report.GregorBase}; !slices.Equal(o.targets, want) {
		t.Errorf("targets %q, want %q", o.targets, want)
	}
	var got []string
	for _, w := range append(o.workloads(work.Stream), o.workloads(work.Start)...) {
		got = append(got, w.Name)
	}
	if want := []string{"produce-json-schema", "produce-one"}; !slices.Equal(got, want) {
		t.Errorf("workloads %q, want %q", got, want)
	}
}

func TestBaseRunsBesideGregor(t *testing.T) {
	o, err := parse([]string{"-from", "saved.json", "-suite", "summary", "-base", "old"})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{report.Gregor, report.GregorBase, report.KafkaDefault, report.KafkaSynced}
	if !slices.Equal(o.targets, want) {
		t.Errorf("targets %q, want %q", o.targets, want)
	}
	for _, w := range work.All() {
		if !o.runsOn(w, report.GregorBase) || o.runsOn(w, report.KafkaSynced) && w.Stage != work.Stream {
			t.Errorf("%s: the base must run in all stages, and %s only in one", w.Name, report.KafkaSynced)
		}
	}
	if _, err := parse([]string{"-target", report.GregorBase}); err == nil {
		t.Error("a base without a binary was accepted")
	}
}

func TestEachBuildRunsItsVariantsInTheSameOrder(t *testing.T) {
	o, err := parse([]string{"-from", "saved.json", "-suite", "manual", "-base", "old"})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{report.Gregor, report.GregorNoSync, report.GregorBase, report.GregorBaseNoSync, report.KafkaDefault}
	if !slices.Equal(o.targets, want) {
		t.Errorf("targets %q, want %q", o.targets, want)
	}
}

func TestManualComparesLikeWithLikeOnOneVolume(t *testing.T) {
	o, err := parse([]string{"-from", "saved.json", "-suite", "manual"})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{report.Gregor, report.GregorNoSync, report.KafkaDefault}; !slices.Equal(o.targets, want) {
		t.Errorf("targets %q, want %q", o.targets, want)
	}
	if !strings.Contains(o.steady.Describe(), o.volume.Describe()) {
		t.Errorf("the volume has %s, but: %s", o.volume.Describe(), o.steady.Describe())
	}
	s := &sitting{options: o}
	for name, want := range map[string]bool{report.Gregor: false, report.GregorNoSync: true} {
		if got := s.newTrial(work.Workload{}, 0, target.Gregor(name, "", nil)).env.Unsynced; got != want {
			t.Errorf("%s: Unsynced is %v, want %v", name, got, want)
		}
	}
}

func TestPagesGetTheSameFiguresAndNoRawDescription(t *testing.T) {
	dir := t.TempDir()
	o := &options{page: filepath.Join(dir, "page.md"), readme: filepath.Join(dir, "README.md")}
	pages := map[string]string{o.page: pageStart + pageEnd + setupStart + pageEnd, o.readme: overviewStart + pageEnd}
	for file, text := range pages {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	r := &record{
		About: "a kernel", Setup: "- Two cores.\n", Targets: []string{report.Gregor},
		Results: report.Results{"start-empty/ms": {report.Gregor: {45}, report.GregorNoSync: {46}, report.KafkaDefault: {3460}}},
	}
	if err := r.print(o); err != nil {
		t.Fatal(err)
	}
	for file := range pages {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		page := string(text)
		if !strings.Contains(page, "| Start | 45 ms | 46 ms | 3,460 ms |") || strings.Contains(page, r.About) {
			t.Errorf("%s should have the three figures, and not %q:\n%s", file, r.About, page)
		}
		if file == o.page && !strings.Contains(page, setupStart+"\n\n"+r.Setup) {
			t.Errorf("the setup is not at its mark:\n%s", page)
		}
	}
}

func TestProjectPagesHavePlacesForTheResults(t *testing.T) {
	o := &options{page: "../../docs/reference/benchmarks.md", readme: "../../README.md"}
	if err := o.checkPages(); err != nil {
		t.Error(err)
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

func TestMergeReplacesOnlyWhatIsMeasuredAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.json")
	gregor, kafka := target.Gregor(report.Gregor, "", nil), target.Kafka(report.KafkaDefault, "", nil)
	sit := func(r record, build string) *sitting {
		return &sitting{options: &options{save: file}, renewed: map[[2]string]bool{}, build: build, record: r}
	}
	finish := func(s *sitting, name string, k *target.Kind, value float64, err error) {
		s.newTrial(work.Workload{Name: name}, 0, k).finish(work.Values{name + "/p50": value}, err)
	}
	first := sit(record{Targets: []string{report.Gregor}}, "one")
	finish(first, "ack", gregor, 1, nil)
	finish(first, "ack", gregor, 0, errors.New("no response"))
	finish(first, "ack", kafka, 2, nil)
	finish(first, "ack-6", gregor, 3, nil)

	saved, err := load(file)
	if err != nil {
		t.Fatal(err)
	}
	second := sit(*saved, "two")
	finish(second, "ack", gregor, 4, nil)
	finish(second, "ack", gregor, 5, nil)
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	finish(second, "ack-6", gregor.Until(interrupted), 0, errors.New("the broker was killed"))

	if saved, err = load(file); err != nil {
		t.Fatal(err)
	}
	want := report.Results{"ack/p50": {report.Gregor: {4, 5}, report.KafkaDefault: {2}}, "ack-6/p50": {report.Gregor: {3}}}
	if !reflect.DeepEqual(saved.Results, want) || len(saved.Failed) > 0 {
		t.Errorf("got %v and the failures %q, want %v", saved.Results, saved.Failed, want)
	}
	if notes := saved.notes(); !strings.Contains(notes, "2 different builds") {
		t.Errorf("the notes do not say that builds are mixed: %q", notes)
	}
}

func TestFailedRoundIsRepeatedAndStaysOutOfThePage(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(page, []byte(pageStart+"\n"+pageEnd), 0o644); err != nil {
		t.Fatal(err)
	}
	s := &sitting{options: &options{page: page}, renewed: map[[2]string]bool{}}
	s.Targets = []string{report.Gregor}
	runs := 0
	round := func(failures int) {
		run := func(*trial) (work.Values, error) {
			runs++
			if failures--; failures >= 0 {
				return nil, errors.New("no response")
			}
			return work.Values{"ack-6/p50": float64(runs)}, nil
		}
		s.runRound(work.Workload{Name: "ack-6"}, 0, target.Gregor(report.Gregor, "", nil), run)
	}
	round(0)
	round(1)
	if got := s.Results["ack-6/p50"][report.Gregor]; !slices.Equal(got, []float64{1, 3}) || len(s.Failed) > 0 {
		t.Errorf("got %v and the failures %q, want the figures of the first and the third run", got, s.Failed)
	}
	round(5)
	if runs != 5 || len(s.Failed) != 1 {
		t.Errorf("got %d runs and the failures %q, want 5 and one", runs, s.Failed)
	}

	if err := s.print(s.options); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(page)
	if err != nil || !strings.Contains(string(text), "Ack p50") || strings.Contains(string(text), "no response") {
		t.Errorf("the page should have the figure without the failures: %v\n%s", err, text)
	}
}

func TestInterruptionEndsAWorkloadThatHangs(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	err := untilInterrupted(ctx, time.Millisecond, func() error {
		cancel()
		<-t.Context().Done()
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Errorf("got %v", err)
	}
}

func TestFillPage(t *testing.T) {
	file := filepath.Join(t.TempDir(), "page.md")
	page := func(results string) string { return "# Title\n" + pageStart + results + pageEnd + "\nNotes" }
	windows := func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") }
	for text, want := range map[string]string{
		page("\nold\n"):          page("\n\nnew\n\n"),
		windows(page("\nold\n")): windows(page("\n\nnew\n\n")),
		pageEnd + pageStart:      "",
	} {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if got, err := fillPage(file, "new\n"); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}
