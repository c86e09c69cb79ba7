package recordmatch

import "bytes"

// maxExponentDigits keeps an exponent within an int64. Numbers with a longer one are compared as they are written.
const maxExponentDigits = 18

// number is a JSON number in a form that compares exactly. A float64 would confuse neighbouring ids above 2^53.
type number struct {
	negative bool
	// The digits before and after the point, without the zeros at both ends of the two together. Zero has none.
	whole, fraction []byte
	exponent        int64  // of the last digit
	written         []byte // set instead of the others if the exponent is too long
}

// parseNumber takes a valid JSON number.
func parseNumber(text []byte) (n number) {
	digits, negative := bytes.CutPrefix(text, []byte("-"))
	if i := bytes.IndexAny(digits, "eE"); i >= 0 {
		exponent := bytes.TrimLeft(digits[i+1:], "+-0")
		if len(exponent) > maxExponentDigits {
			return number{written: text}
		}
		for _, digit := range exponent {
			n.exponent = 10*n.exponent + int64(digit-'0')
		}
		if digits[i+1] == '-' {
			n.exponent = -n.exponent
		}
		digits = digits[:i]
	}
	whole, fraction, _ := bytes.Cut(digits, []byte("."))
	n.negative, n.whole, n.fraction = negative, whole, bytes.TrimRight(fraction, "0")
	if n.exponent -= int64(len(n.fraction)); len(n.fraction) == 0 {
		n.whole = bytes.TrimRight(whole, "0")
		n.exponent += int64(len(whole) - len(n.whole))
	}
	if n.whole = bytes.TrimLeft(n.whole, "0"); len(n.whole) == 0 {
		n.fraction = bytes.TrimLeft(n.fraction, "0")
	}
	if n.length() == 0 {
		return number{}
	}
	return n
}

func (n *number) length() int { return len(n.whole) + len(n.fraction) }

func (n *number) digit(i int) byte {
	if i < len(n.whole) {
		return n.whole[i]
	}
	return n.fraction[i-len(n.whole)]
}

func (n *number) equals(other number) bool {
	if n.negative != other.negative || n.exponent != other.exponent || n.length() != other.length() {
		return false
	}
	for i := range n.length() {
		if n.digit(i) != other.digit(i) {
			return false
		}
	}
	return bytes.Equal(n.written, other.written)
}
