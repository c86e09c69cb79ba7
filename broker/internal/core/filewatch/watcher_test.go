package filewatch

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/jobs"
)

func TestAFileIsLoadedOnceItIsCompleteWhateverOtherSourcesDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		supervisor := jobs.NewSupervisor(slog.New(slog.DiscardHandler))
		defer supervisor.Stop()
		w, path, broken := New(supervisor), filepath.Join(t.TempDir(), "secret"), errors.New("broken")
		var loaded []string
		w.Add(Source{Files: func() []string { return nil }, Reload: func() error { return broken }})
		w.Add(Source{Files: func() []string { return []string{path} }, Reload: func() error {
			text, err := os.ReadFile(path)
			loaded = append(loaded, string(text))
			return err
		}})
		for _, text := range []string{"a", "ab", "abc"} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			w.poll()
		}
		w.poll()
		w.poll()
		if problems := supervisor.Check(1)(); !slices.Equal(loaded, []string{"abc"}) || len(problems) != 0 {
			t.Errorf("loaded %q, with the problems %v", loaded, problems)
		}
		<-time.After(RetryInterval)
		if err := w.Reload(); !errors.Is(err, broken) || len(supervisor.Check(1)()) != 1 {
			t.Errorf("got %v, with the problems %v", err, supervisor.Check(1)())
		}
	})
}
