package ledger

import (
	"fmt"
	"maps"
	"testing"
)

func TestWriteEncodesOnlyWhatHasChanged(t *testing.T) {
	var all table[changes]
	var f file[changes]
	for i := range 1000 {
		all.set(fmt.Sprint("t-", i), changes{Elected: 1})
	}
	f.apply(all.takeUpdate())
	all.set("t-1", changes{Elected: 2})
	all.remove("t-2")
	all.remove("unknown-0")
	u := all.takeUpdate()
	if len(u.shards) != 2 || u.size != 999 {
		t.Errorf("%d shards have changed, in a table of %d", len(u.shards), u.size)
	}
	f.apply(u)
	var stored contents[changes]
	if err := stored.decode(f.encode()); err != nil || !maps.Equal(stored.Entries, maps.Collect(all.all())) {
		t.Errorf("the file has %d entries that differ from the table: %v", len(stored.Entries), err)
	}
}
