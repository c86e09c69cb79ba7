package keystore

import (
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
)

// maxDepth limits the nesting of ASN.1 values, and so how often toDER copies a byte. Real stores reach about ten.
const maxDepth = 32

// Parts of the first byte of an ASN.1 value.
const (
	constructed = 0x20
	longTag     = 0x1f
)

var errCutShort = errors.New("it is cut short")

// unmarshal decodes a value in BER or DER. Like Java, it ignores what follows the value.
func unmarshal(ber []byte, into any) error {
	der, _, err := toDER(ber)
	if err == nil {
		_, err = asn1.Unmarshal(der, into)
	}
	if errors.As(err, new(asn1.StructuralError)) {
		return errors.New("it has an unexpected ASN.1 structure") // the original is a dump of Go values
	}
	return err
}

// toDER rewrites the first value of ber for encoding/asn1: with definite lengths of the shortest form, and with each
// string in one piece. Bouncy Castle, NSS and Windows write the other forms.
func toDER(ber []byte) (der, rest []byte, err error) {
	tag, content, rest, err := readValue(ber, 1)
	if err != nil {
		return nil, nil, err
	}
	return appendValue(nil, tag, content), rest, nil
}

// readValue returns the tag and the content that a value has in DER.
func readValue(ber []byte, depth int) (tag, content, rest []byte, err error) {
	if depth > maxDepth {
		return nil, nil, nil, fmt.Errorf("its values are nested more than %d deep", maxDepth)
	}
	tag, size, body, err := readHeader(ber)
	if err != nil {
		return nil, nil, nil, err
	}
	indefinite := size < 0
	if !indefinite {
		body, rest = body[:size], body[size:]
	}
	if tag[0]&constructed == 0 {
		if indefinite {
			return nil, nil, nil, errors.New("a simple value has no length")
		}
		return tag, body, rest, nil
	}
	isString := tag[0] == constructed|asn1.TagOctetString || tag[0] == constructed|asn1.TagBMPString
	if isString {
		tag = []byte{tag[0] &^ constructed}
	}
	for indefinite || len(body) > 0 {
		if indefinite && len(body) >= 2 && body[0] == 0 && body[1] == 0 {
			return tag, content, body[2:], nil
		}
		var partTag, part []byte
		if partTag, part, body, err = readValue(body, depth+1); err != nil {
			return nil, nil, nil, err
		}
		if isString {
			content = append(content, part...)
		} else {
			content = appendValue(content, partTag, part)
		}
	}
	return tag, content, rest, nil
}

// readHeader returns a size that rest has room for, or -1 for an indefinite length.
func readHeader(ber []byte) (tag []byte, size int, rest []byte, err error) {
	n := 1
	if len(ber) > 0 && ber[0]&longTag == longTag {
		for n < len(ber) && ber[n] >= 0x80 {
			n++
		}
		n++
	}
	if n >= len(ber) {
		return nil, 0, nil, errCutShort
	}
	tag, size, rest = ber[:n], int(ber[n]), ber[n+1:]
	if size == 0x80 {
		return tag, -1, rest, nil
	}
	if digits := size - 0x80; digits > 0 {
		for size = 0; digits > 0; digits-- {
			if size >= len(rest) {
				return nil, 0, nil, errCutShort
			}
			size, rest = size<<8|int(rest[0]), rest[1:]
		}
	}
	if size > len(rest) {
		return nil, 0, nil, errCutShort
	}
	return tag, size, rest, nil
}

func appendValue(der, tag, content []byte) []byte {
	der = append(der, tag...)
	if size := uint32(len(content)); size < 0x80 {
		der = append(der, byte(size))
	} else {
		digits := (bits.Len32(size) + 7) / 8
		der = append(append(der, byte(0x80|digits)), binary.BigEndian.AppendUint32(nil, size)[4-digits:]...)
	}
	return append(der, content...)
}
