package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/meta"
)

// voted is like founded, with a vote.
func voted(t *testing.T) string {
	dir := founded(t)
	s := open(t, dir)
	check(t, s.Stable.SetUint64([]byte(voteTermKey), 2))
	check(t, s.Stable.Set([]byte(candidateKey), []byte("b:9092")))
	check(t, s.Close())
	return dir
}

// describe returns all that raft would learn from a directory.
func describe(t *testing.T, dir string) (string, error) {
	c, err := ReadOffline(dir)
	if err != nil {
		return "", err
	}
	checkFounded(t, c)
	db, err := openDatabase(filepath.Join(dir, DirName), readOnly)
	check(t, err)
	defer db.close()
	term, errTerm := db.GetUint64([]byte(voteTermKey))
	candidate, errCandidate := db.Get([]byte(candidateKey))
	check(t, errors.Join(errTerm, errCandidate))
	candidate = candidate[:len("b:9092")] // with a trailer that is not recognized, it is nobody's address
	return fmt.Sprint(c.Summary, c.snapshot.Configuration, c.snapshot.ConfigurationIndex, term, candidate), nil
}

func TestChangedBitIsFoundOrHarmless(t *testing.T) {
	dir := voted(t)
	want, err := describe(t, dir)
	check(t, err)
	for _, pattern := range []string{identityFile, databaseFile, "*/*/meta.json", "*/*/state.bin", "*/*/checksum"} {
		good, err := os.ReadFile(file(t, dir, pattern))
		check(t, err)
		f, err := os.OpenFile(file(t, dir, pattern), os.O_WRONLY, 0)
		check(t, err)
		for at, b := range good[:min(len(good), 8*os.Getpagesize())] {
			if b == 0 && at%os.Getpagesize() > 256 {
				continue // mostly padding
			}
			if testing.Short() && at%7 > 0 {
				continue
			}
			_, errChange := f.WriteAt([]byte{b ^ 1<<(at%3)}, int64(at))
			if got, err := describe(t, dir); got != want && !errors.Is(err, meta.ErrDamaged) {
				t.Errorf("byte %d of %s: got %s, %v, want %s", at, pattern, got, err, want)
			}
			_, errUndo := f.WriteAt([]byte{b}, int64(at))
			check(t, errors.Join(errChange, errUndo))
		}
		check(t, f.Close())
	}
}

func TestOverwrittenLogIsACopyUntilItHasCaughtUp(t *testing.T) {
	dir := founded(t)
	old, err := os.ReadFile(file(t, dir, databaseFile))
	check(t, err)
	s := open(t, dir)
	check(t, errors.Join(s.Stable.SetUint64([]byte(voteTermKey), 2), s.Close()))
	check(t, os.WriteFile(file(t, dir, databaseFile), old, 0o600))
	for i, want := range []bool{true, true, false} {
		if !want {
			check(t, MarkOriginal(dir))
		}
		check(t, open(t, dir).Close())
		if _, copied := IsCopy(dir); copied != want {
			t.Errorf("start %d: it is a copy: %t", i, copied)
		}
	}
}

func TestChecksumFormats(t *testing.T) {
	dir := voted(t)
	s := open(t, dir)
	for key, want := range map[string]string{
		termKey:      "\x00\x00\x00\x00\x00\x00\x00\x02\x00\x8b,\xbeE",
		candidateKey: "b:9092\x00pt!T",
		historyKey:   `{"Through":1,"Leaderships":[{"Term":1,"Start":1}],"Checksum":1632406037}`,
	} {
		if got, err := s.db.bolt.Get([]byte(key)); string(got) != want {
			t.Errorf("%s is %+q, %v", key, got, err)
		}
	}
	for pattern, want := range map[string]string{"snapshots/*/checksum": "9be35c72\n", "revision": "3854745b 13\n"} {
		if got, err := os.ReadFile(file(t, dir, pattern)); string(got) != want {
			t.Errorf("%s is %q, %v", pattern, got, err)
		}
	}
}
