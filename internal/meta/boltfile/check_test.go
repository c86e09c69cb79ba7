package boltfile

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

// Check relies on how bbolt lays out pages, so this test guards an upgrade of bbolt too. The owners of the files test
// that damage is found.
func TestAcceptsWhatBoltWrites(t *testing.T) {
	name := filepath.Join(t.TempDir(), "db")
	random := rand.New(rand.NewPCG(1, 2))
	want := map[string]bool{}
	change := func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists([]byte("b"))
		for range 1 + random.IntN(3) {
			first, count, put := random.IntN(1200)-200, random.IntN(1<<random.IntN(13)), random.IntN(3) == 0
			for n := max(first, 0); n <= min(first+count, 1000) && err == nil; n++ {
				if key := fmt.Sprintf("%0100d", n); put {
					want[key] = true
					err = bucket.Put([]byte(key), make([]byte, random.IntN(1<<random.IntN(14))))
				} else {
					delete(want, key)
					err = bucket.Delete([]byte(key))
				}
			}
		}
		return err
	}
	for round := range 200 {
		db, err := bbolt.Open(name, 0o600, &bbolt.Options{NoSync: true, FreelistType: bbolt.FreelistMapType})
		if err != nil {
			t.Fatal(err)
		}
		for _, err := range []error{db.Update(change), db.Update(change), db.Close()} {
			if err != nil {
				t.Fatal(err)
			}
		}
		got := 0
		_, err = Check(name, func(string, []byte, []byte) error {
			got++
			return nil
		})
		if err != nil || got != len(want) {
			t.Fatalf("round %d: %d of %d keys: %v", round, got, len(want), err)
		}
	}
}
