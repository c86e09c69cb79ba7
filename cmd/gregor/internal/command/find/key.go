package find

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// keyFlags are the ways to name a key.
type keyFlags struct{ key, keyHex, keyBase64 string }

func (o *keyFlags) add(f *pflag.FlagSet) {
	f.StringVarP(&o.key, "key", "k", "", "the whole `KEY`, as text or as gregor shows it")
	f.StringVar(&o.keyHex, "key-hex", "", "a binary key in `HEX`")
	f.StringVar(&o.keyBase64, "key-base64", "", "a binary key in `BASE64`, as --format json prints it")
}

// decode returns nil if no key is given.
func (o *keyFlags) decode(f *pflag.FlagSet) (key []byte, err error) {
	given := 0
	if f.Changed("key") {
		key, given = []byte(o.key), given+1
	}
	if f.Changed("key-hex") {
		if key, err = hex.AppendDecode([]byte{}, []byte(strings.ReplaceAll(o.keyHex, " ", ""))); err != nil {
			return nil, fmt.Errorf("--key-hex %q must be pairs of hexadecimal digits, such as 00ff", o.keyHex)
		}
		given++
	}
	if f.Changed("key-base64") {
		if key, err = base64.StdEncoding.DecodeString(o.keyBase64); err != nil {
			return nil, fmt.Errorf("--key-base64 %q must be standard base64 with padding, such as AP8=", o.keyBase64)
		}
		given++
	}
	if given > 1 {
		return nil, errors.New("name the key with one of --key, --key-hex and --key-base64")
	}
	return key, nil
}
