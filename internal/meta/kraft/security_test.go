package kraft

import (
	"reflect"
	"testing"

	"gregor/log/vfs/crashfs"
)

func someSecurity(name string) *Security {
	return &Security{
		ACLs:        []ACL{{2, 3, 4, 3, name, "User:alice", "*"}},
		Credentials: []Credential{{name, 1, []byte{1}, []byte{2}, []byte{3}, 4096}},
		Tokens:      []Token{{name, "User:a", "User:b", []string{"User:c"}, 1, 2, 3}},
	}
}

func TestWriteSecurity(t *testing.T) {
	mem, w := crashfs.New(), wanted(t)
	if err := mem.MkdirAll("/k"); err != nil {
		t.Fatal(err)
	}
	write := func(s *Security, keep bool) (Written, Security) {
		t.Helper()
		w.Security, w.KeepSecurity = s, keep
		done, err := Write(mem, Path("/k"), w)
		if err != nil {
			t.Fatal(err)
		}
		return done, mustRead(t, mem, Path("/k")).Image.Security()
	}
	first, second := someSecurity("first"), someSecurity("second")
	if _, got := write(first, false); !reflect.DeepEqual(&got, first) {
		t.Errorf("got %+v, want %+v", got, first)
	}
	for _, same := range []*Security{first, nil} {
		if done, _ := write(same, false); done.Records != 0 {
			t.Errorf("%d records for no change", done.Records)
		}
	}
	if done, got := write(second, true); done.SecurityKept != 3 || len(got.ACLs) != 2 {
		t.Errorf("keeping: got %+v, %+v", done, got)
	}
	if done, got := write(second, false); done.Records != 3 || !reflect.DeepEqual(&got, second) {
		t.Errorf("replacing: got %+v, %+v", done, got)
	}
}

func TestOldMetadataVersionsHaveOnlyACLs(t *testing.T) {
	if c := securityDelta(NewImage(), someSecurity("a"), levelSCRAM-1); len(c.additions) != 1 || c.leftOut != 2 {
		t.Errorf("got %d records, %d left out", len(c.additions), c.leftOut)
	}
}
