package prose

import (
	"strings"
	"testing"
	"time"
)

func TestWords(t *testing.T) {
	for _, tt := range []struct{ got, want string }{
		{Duration(-time.Second), "0 ms"},
		{Duration(999999 * time.Microsecond), "999 ms"},
		{Duration(3 * time.Second), "3 s"},
		{Duration(9999 * time.Millisecond), "9.9 s"},
		{Duration(45500 * time.Millisecond), "45 s"},
		{Duration(125 * time.Second), "2 min 5 s"},
		{Duration(time.Hour + time.Second), "1 h"},
		{Duration(76 * time.Hour), "3 d 4 h"},
		{Count(1, "record"), "1 record"},
		{Count(1200, "record"), "1,200 records"},
		{Quote("a\n\xff\u202e"), `"a\n\xff\u202e"`},
		{Quote(strings.Repeat("x", 101)), `"` + strings.Repeat("x", 100) + `"...`},
	} {
		if tt.got != tt.want {
			t.Errorf("got %s, want %s", tt.got, tt.want)
		}
	}
}
