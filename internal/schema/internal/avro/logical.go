package avro

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"
	"uuid"

	"gregor/internal/schema/internal/jsondoc"
)

// misreading returns why consumers could not read a value that fits the underlying type of n, or would read another
// one than its writer may mean. It is empty for any other value.
func misreading(n *node, value any) string {
	switch value := value.(type) {
	case json.Number:
		if n.time.name != "" {
			return n.time.checkRange(string(value))
		}
	case string:
		if n.isUUID && !isUUID(value) {
			return fmt.Sprintf("%.60q is not a uuid; write hexadecimal digits in groups of 8-4-4-4-12", value)
		}
		if n.precision > 0 && isAmbiguousDecimal(n, value) {
			return fmt.Sprintf("%.60q could be the digits of a decimal, or its bytes as Avro's JSON encoding has them; "+
				"write the number without quotes", value)
		}
	}
	return ""
}

// isUUID accepts only the form that the libraries of all languages read.
func isUUID(text string) bool {
	id, err := uuid.Parse(text)
	return err == nil && strings.EqualFold(id.String(), text)
}

// isAmbiguousDecimal reports whether a string is a valid decimal both as digits and as bytes. A decimal point settles
// it, since hardly any bytes have one among digits.
func isAmbiguousDecimal(n *node, text string) bool {
	if len(text) > n.precision || strings.Contains(text, ".") || (n.kind == "fixed" && len(text) != n.size) {
		return false
	}
	_, _, _, isNumber := jsondoc.SplitNumber(text)
	return isNumber && len(new(big.Int).SetBytes([]byte(text)).String()) <= n.precision
}

// checkRange refuses a count that is no time of day, or lies outside the years that Python and .NET can hold. That is
// what a count in a smaller unit, or a date written as 20270105, amounts to.
func (t timeType) checkRange(text string) string {
	count, err := strconv.ParseInt(text, 10, 64)
	if err != nil || t.unit == time.Nanosecond { // an int64 of nanoseconds covers fewer years
		return ""
	}
	const firstDay, lastDay = -719_162, 2_932_896 // 0001-01-01 and 9999-12-31
	perDay := int64(day / t.unit)
	switch {
	case t.name == "time" && (count < 0 || count >= perDay):
		return fmt.Sprintf("%d %s are no time of day; write a text such as %q", count, t.unitName(), t.example())
	case count < firstDay*perDay || count >= (lastDay+1)*perDay:
		return fmt.Sprintf("%d %s since 1970 are outside the years 1 to 9999; check the unit, or write a text such as %q",
			count, t.unitName(), t.example())
	}
	return ""
}

func (t timeType) unitName() string {
	switch t.unit {
	case day:
		return "days"
	case time.Millisecond:
		return "milliseconds"
	}
	return "microseconds"
}
