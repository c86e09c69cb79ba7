package avro

import (
	"math"
	"math/big"
	"strings"

	"gregor/internal/schema/internal/jsondoc"
)

// maxDigits limits the decimals that are converted, which takes more than linear time.
const maxDigits = 1000

// decimalOf returns a precision of 0 unless the attributes of n make a valid decimal.
func decimalOf(n *node, attributes map[string]any) (precision, scale int) {
	p, _ := integerOf(attributes["precision"])
	s, isNumber := integerOf(attributes["scale"])
	fits := n.kind == "bytes" || (n.kind == "fixed" && float64(p) <= (8*float64(n.size)-1)*math.Log10(2))
	if !fits || (!isNumber && attributes["scale"] != nil) || s < 0 || s > min(p, maxDigits) {
		return 0, 0
	}
	return int(min(p, maxDigits)), int(s)
}

// decimalBytes returns a number without its point in two's complement, or nil if n cannot hold it exactly.
func decimalBytes(n *node, text string) []byte {
	sign, digits, exponent, ok := jsondoc.SplitNumber(text)
	zeros := exponent + n.scale
	if !ok || digits != "" && (zeros < 0 || len(digits)+zeros > n.precision) {
		return nil
	}
	value, _ := new(big.Int).SetString(sign+"0"+digits+strings.Repeat("0", zeros), 10)
	negative := value.Sign() < 0
	if negative {
		value.Not(value)
	}
	data := value.FillBytes(make([]byte, max(n.size, value.BitLen()/8+1)))
	for i := 0; negative && i < len(data); i++ {
		data[i] = ^data[i]
	}
	return data
}
