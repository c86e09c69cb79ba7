package web

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"strings"
)

// checkUnambiguous refuses what encoding/json accepts with a silent change: half a surrogate pair, and a field that
// comes twice. It matches the fields of the top-level object in any case, so there "a" and "A" are the same field.
func checkUnambiguous(body []byte) error {
	d := jsontext.NewDecoder(bytes.NewBuffer(body))
	err := checkFields(d)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return BadRequest("the body is not valid: %.200v at %.200q; nothing was changed", syntax.Err, syntax.JSONPointer)
	}
	return err
}

func checkFields(d *jsontext.Decoder) error {
	if first, err := d.ReadToken(); err != nil || first.Kind() != '{' {
		return err
	}
	var seen []string // few, since the decoder has refused unknown fields
	for d.PeekKind() != '}' {
		token, err := d.ReadToken()
		if err != nil {
			return err
		}
		name := token.String()
		for _, other := range seen {
			if strings.EqualFold(name, other) {
				return BadRequest("%q and %q are duplicates of one field; nothing was changed", other, name)
			}
		}
		seen = append(seen, name)
		if err := d.SkipValue(); err != nil {
			return err
		}
	}
	return nil
}
