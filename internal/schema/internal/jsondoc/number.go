package jsondoc

import (
	"encoding/json"
	"strconv"
	"strings"
)

// SplitNumber returns a decimal number as digits times a power of ten. The digits neither begin nor end with 0.
func SplitNumber(text string) (sign, digits string, exponent int, ok bool) {
	if rest, negative := strings.CutPrefix(text, "-"); negative {
		sign, text = "-", rest
	}
	if e := strings.IndexAny(text, "eE"); e >= 0 {
		power, err := strconv.ParseInt(text[e+1:], 10, 24)
		if err != nil {
			return "", "", 0, false
		}
		text, exponent = text[:e], int(power)
	}
	whole, fraction, _ := strings.Cut(text, ".")
	padded := strings.TrimLeft(whole+fraction, "0")
	if digits = strings.TrimRight(padded, "0"); digits == "" {
		return sign, "", 0, whole != ""
	}
	return sign, digits, exponent - len(fraction) + len(padded) - len(digits), strings.Trim(digits, "0123456789") == ""
}

// Canonical returns one spelling for all equal numbers, such as 1, 1.0 and 10e-1, without losing a digit.
func Canonical(number string) string {
	const maxZeros = 20
	sign, digits, exponent, ok := SplitNumber(number)
	switch point := len(digits) + exponent; {
	case !ok:
		return number
	case digits == "":
		return sign + "0"
	case exponent > maxZeros || point < -maxZeros:
		return sign + digits + "e" + strconv.Itoa(exponent)
	case exponent >= 0:
		return sign + digits + strings.Repeat("0", exponent)
	case point > 0:
		return sign + digits[:point] + "." + digits[point:]
	default:
		return sign + "0." + strings.Repeat("0", -point) + digits
	}
}

// CanonicalNumbers gives all numbers in a value their canonical spelling, in place.
func CanonicalNumbers(value any) any {
	switch value := value.(type) {
	case json.Number:
		return json.Number(Canonical(string(value)))
	case []any:
		for i, item := range value {
			value[i] = CanonicalNumbers(item)
		}
	case map[string]any:
		for key, member := range value {
			value[key] = CanonicalNumbers(member)
		}
	}
	return value
}
