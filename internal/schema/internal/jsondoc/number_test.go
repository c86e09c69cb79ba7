package jsondoc

import (
	"encoding/json"
	"math/big"
	"regexp"
	"testing"
)

func FuzzCanonicalKeepsTheValue(f *testing.F) {
	for _, seed := range []string{"0.00", "-0", "100", "-12.340", "0.001e-30", "1E+25", "10e-1", "0.05", "9007199254740993"} {
		f.Add(seed)
	}
	number := regexp.MustCompile(`^-?\d+(\.\d+)?([eE][-+]?\d{1,3})?$`)
	f.Fuzz(func(t *testing.T, text string) {
		got := Canonical(text)
		if !number.MatchString(text) {
			return
		}
		before, _ := new(big.Rat).SetString(text)
		after, _ := new(big.Rat).SetString(got)
		if !json.Valid([]byte(got)) || before.Cmp(after) != 0 || Canonical(got) != got {
			t.Errorf("%s became %s", text, got)
		}
	})
}
