package recordview

import (
	"maps"
	"net/url"
	"testing"
)

func FuzzCursor(f *testing.F) {
	for _, text := range []string{"", "5.9.7_3", "end.0", "2147483647_1.1", "-1", "1..2", "1_2_3", "+1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := ParseCursor(text)
		if err != nil {
			return
		}
		again, err := ParseCursor(c.String())
		if err != nil || !maps.Equal(c, again) || url.QueryEscape(c.String()) != c.String() {
			t.Fatalf("%q is %v, which is written %q and read as %v, %v", text, c, c.String(), again, err)
		}
		for partition, offset := range c {
			if partition < 0 || offset < 0 {
				t.Fatalf("%q has offset %d in partition %d", text, offset, partition)
			}
		}
	})
}
