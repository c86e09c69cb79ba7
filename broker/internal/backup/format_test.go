package backup

import (
	"bytes"
	"crypto/sha256"
	"strings"
	"testing"
)

func TestEveryDamageIsFound(t *testing.T) {
	object, _ := seal(version, []byte("content"))
	for i := range object {
		changed := bytes.Clone(object)
		changed[i] ^= 1
		for _, damaged := range [][]byte{changed, object[:i]} {
			if _, err := unseal(damaged); !unusable(err) {
				t.Fatalf("damage at byte %d: %v", i, err)
			}
		}
	}
}

// An older release must neither replace such a backup nor restore an earlier one in its place.
func TestNewerFormatIsNoDamage(t *testing.T) {
	object := append([]byte(magic), version+1)
	sum := sha256.Sum256(object)
	if _, err := unseal(append(object, sum[:]...)); err == nil || unusable(err) || !strings.Contains(err.Error(), "newer") {
		t.Fatal(err)
	}
}

func FuzzRecords(f *testing.F) {
	f.Add(encodeRecords([]Record{{1, []byte("key"), bytes.Repeat([]byte("value"), 20_000)}, {}}))
	f.Fuzz(func(t *testing.T, content []byte) {
		records, err := decodeRecords(content)
		if err != nil {
			return
		}
		content = encodeRecords(records)
		object, _ := seal(version, content)
		read, errSeal := unseal(object)
		again, err := decodeRecords(read)
		if errSeal != nil || err != nil || !bytes.Equal(encodeRecords(again), content) {
			t.Fatalf("the records have changed: %v, %v", errSeal, err)
		}
	})
}
