package lru

import "testing"

func TestKeepsTheMostRecentValuesThatFit(t *testing.T) {
	c := New[rune, bool](10)
	want := func(keys string) {
		t.Helper()
		got := ""
		for _, key := range "abcd" {
			if _, ok := c.Get(key); ok {
				got += string(key)
			}
		}
		if got != keys {
			t.Fatalf("has %q, want %q", got, keys)
		}
	}
	c.Put('a', true, 4)
	c.Put('b', true, 4)
	c.Get('a')
	c.Put('c', true, 4)
	want("ac")
	c.Put('c', true, 6)
	c.Put('d', true, 11)
	want("ac")
	c.Delete('a')
	c.Put('b', true, 4)
	want("bc")
	c.Clear()
	c.Put('d', true, 10)
	want("d")
}
