package kerberos

import (
	"bytes"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// TokenID says which message a token carries (RFC 4121, 4.1).
type TokenID uint16

// The messages that establish a context.
const (
	APRequest TokenID = 0x0100
	APReply   TokenID = 0x0200
)

// FrameTag is the first byte of the result of Frame.
const FrameTag = 0x60

// mechanismOID is 1.2.840.113554.1.2.2 in DER.
const mechanismOID = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"

func (id TokenID) prefix() []byte {
	return binary.BigEndian.AppendUint16([]byte(mechanismOID), uint16(id))
}

// Frame puts a Kerberos message into a token of GSS-API.
func Frame(id TokenID, message []byte) []byte {
	return asn1tools.AddASNAppTag(append(id.prefix(), message...), 0)
}

// Unframe returns the message of a token, which must be of the given kind.
func Unframe(id TokenID, token []byte) ([]byte, error) {
	var frame asn1.RawValue
	if rest, err := asn1.Unmarshal(token, &frame); err != nil || len(rest) > 0 || token[0] != FrameTag {
		return nil, errors.New("the message is not a GSSAPI token")
	}
	message, ok := bytes.CutPrefix(frame.Bytes, id.prefix())
	if !ok {
		return nil, errors.New("the GSSAPI token is not the expected Kerberos 5 message; SPNEGO and NTLM are not supported")
	}
	return message, nil
}

// WrapFlags are the flags of a wrap token (RFC 4121, 4.2.2).
type WrapFlags byte

// The sender of a wrap token, and whether its key is from the AP-REP.
const (
	FromInitiator  WrapFlags = 0
	FromAcceptor   WrapFlags = 1
	AcceptorSubkey WrapFlags = 4
)

func (f WrapFlags) keyUsage() uint32 {
	if f&FromAcceptor != 0 {
		return keyusage.GSSAPI_ACCEPTOR_SEAL
	}
	return keyusage.GSSAPI_INITIATOR_SEAL
}

// NoSecurityLayer is the bit with which both sides agree not to wrap the traffic after the login (RFC 4752, 3.3).
const NoSecurityLayer = 1

// Wrap returns a token that protects the integrity of a payload.
func Wrap(key types.EncryptionKey, flags WrapFlags, sequence uint64, payload []byte) ([]byte, error) {
	token := gssapi.WrapToken{Flags: byte(flags), SndSeqNum: sequence, Payload: payload}
	if !IsStrong(key) || token.SetCheckSum(key, flags.keyUsage()) != nil {
		return nil, errors.New("cannot sign with a key of " + EncTypeName(key.KeyType))
	}
	token.EC = uint16(len(token.CheckSum))
	return token.Marshal()
}

// Unwrap verifies a token of Wrap and returns its payload. It does not check the sequence number: a login has only one
// such token in each direction, and clients that are built on gokrb5 always send 0.
func Unwrap(key types.EncryptionKey, flags WrapFlags, raw []byte) ([]byte, error) {
	var token gssapi.WrapToken
	if len(raw) <= gssapi.HdrLen || token.Unmarshal(unrotate(raw), flags&FromAcceptor != 0) != nil || token.Flags != byte(flags) {
		return nil, errors.New("the message is not the expected GSSAPI wrap token")
	}
	if ok, _ := token.Verify(key, flags.keyUsage()); !ok {
		return nil, errors.New("the GSSAPI wrap token has a wrong checksum")
	}
	return token.Payload, nil
}

// unrotate undoes the rotation with which Windows moves the checksum to the front. The library ignores it.
func unrotate(raw []byte) []byte {
	header, body := raw[:gssapi.HdrLen], raw[gssapi.HdrLen:]
	count := int(binary.BigEndian.Uint16(header[6:])) % len(body)
	return slices.Concat(header, body[count:], body[:count])
}
