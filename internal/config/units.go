package config

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"sync"

	"gregor/internal/limits/units"
)

// quantity matches a number followed by a word, such as "7d" or "1.5 GB", and the rest of a value like "1h30m".
var quantity = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\d{1,19}(?:\.\d{1,9})?) ?([a-z]+)(\d\w*)?$`)
})

// unitHint continues the error for a number that was written with a unit, and is empty for any other text. Such values
// stay errors so that stored settings remain valid for Apache Kafka.
func (k *key) unitHint(text string) string {
	want := units.OfKey(k.name)
	match := quantity().FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if want.Size == 0 || match == nil || units.Time(match[2]).Size+units.Data(match[2]).Size == 0 {
		return ""
	}
	hint := "; the value is in " + want.Name + " and takes no unit"
	amount, given := match[1], units.Data(match[2])
	if want.IsTime {
		given = units.Time(match[2])
	}
	value, ok := new(big.Rat).SetString(amount)
	if !ok || given.Size == 0 || match[3] != "" {
		return hint
	}
	if !value.Mul(value, big.NewRat(given.Size, want.Size)).IsInt() {
		return hint
	}
	if amount == "1" {
		given.Name = strings.TrimSuffix(given.Name, "s")
	}
	if _, _, problem := k.parse(value.RatString()); problem != "" {
		return fmt.Sprintf("%s, and %s %s (%s) is out of range", hint, amount, given.Name, value.RatString())
	}
	return fmt.Sprintf("%s: write %s for %s %s", hint, value.RatString(), amount, given.Name)
}
