package metanode

import (
	"errors"
	"maps"
	"net/netip"
	"testing"

	"gregor/internal/meta"
)

func TestCopierIsStoredBesideTheKeys(t *testing.T) {
	for _, want := range []Copier{
		{"User", "CN=a&name=b+c, O=%41;\xff", netip.MustParseAddr("fe80::1%eth0")},
		{"a:b", "", netip.Addr{}},
	} {
		data := EncodeGroupConfig(map[string]string{"k": "v", CopierKey: want.String()})
		keys, err := DecodeGroupConfig(data)
		if got, _ := ParseCopier(keys[CopierKey]); err != nil || got != want || keys["k"] != "v" {
			t.Errorf("%s reads as %q and %v, want %v", data, keys, err, want)
		}
		// This is how the export to Kafka reads the node.
		if keys, err := meta.DecodeConfig(data); err != nil || !maps.Equal(keys, map[string]string{"k": "v"}) {
			t.Errorf("the settings in %s are %q, %v", data, keys, err)
		}
	}
}

func TestStoredForms(t *testing.T) {
	const plain = `{"version":1,"config":{"k":"v"}}`
	if keys, err := DecodeGroupConfig([]byte(plain)); err != nil || string(EncodeGroupConfig(keys)) != plain {
		t.Errorf("a node without a copier reads as %q, %v", keys, err)
	}
	keys, _ := DecodeGroupConfig([]byte(`{"version":1,"gregor_copier":"host=10.0.0.1&name=alice&type=User"}`))
	if got, err := ParseCopier(keys[CopierKey]); got != (Copier{"User", "alice", netip.MustParseAddr("10.0.0.1")}) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := DecodeGroupConfig([]byte(`{"gregor_copier":1}`)); !errors.Is(err, meta.ErrBadNode) {
		t.Errorf("got %v, want ErrBadNode", err)
	}
	for _, text := range []string{"alice", "type=User&name=%", "type=User&name=a&host=b"} {
		if c, err := ParseCopier(text); err == nil {
			t.Errorf("%q reads as %v", text, c)
		}
	}
}
