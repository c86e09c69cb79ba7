package gssapi

import (
	"bytes"
	cryptorand "crypto/rand"
	"encoding/binary"
	"errors"
	"math/rand/v2"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
)

// flagsOffset is where the checksum of an authenticator has the flags of the context (RFC 4121, 4.1.1).
const flagsOffset = 20

// Context is a login whose ticket has been accepted.
type Context struct {
	User string
	// Reply proves the broker's identity. It is nil unless the client has asked for mutual authentication.
	Reply []byte

	key      types.EncryptionKey
	keyFlag  kerberos.WrapFlags
	sequence uint32 // of the broker's wrap token
}

func newContext(request *messages.APReq, sessionKey types.EncryptionKey, proof *types.Authenticator) (c *Context, err error) {
	checksum := proof.Cksum.Checksum
	if proof.Cksum.CksumType != chksumtype.GSSAPI || len(checksum) < flagsOffset+4 {
		return nil, errors.New("the authenticator was not made for GSSAPI")
	}
	// Without a reply, both directions begin with the client's sequence number.
	c = &Context{key: sessionKey, sequence: uint32(proof.SeqNumber)}
	if len(proof.SubKey.KeyValue) > 0 {
		c.key = proof.SubKey
	}
	c.key.KeyValue = bytes.Clone(c.key.KeyValue) // so that the whole ticket is not kept
	if binary.LittleEndian.Uint32(checksum[flagsOffset:])&gssapi.ContextFlagMutual != 0 ||
		request.APOptions.At(flags.APOptionMutualRequired) == 1 {
		c.sequence = 1 + rand.Uint32N(1<<30) // 0 would not be encoded, and old clients take the number as signed
		// The client must sign its last token with this key, so a recording of the login is useless at any broker.
		c.key.KeyValue = make([]byte, kerberos.KeySize(c.key.KeyType))
		cryptorand.Read(c.key.KeyValue)
		c.keyFlag = kerberos.AcceptorSubkey
		c.Reply, err = reply(sessionKey, messages.EncAPRepPart{
			CTime: proof.CTime, Cusec: proof.Cusec, Subkey: c.key, SequenceNumber: int64(c.sequence),
		})
	}
	return c, err
}

// reply encodes an AP-REP, which the library can only decode.
func reply(sessionKey types.EncryptionKey, part messages.EncAPRepPart) ([]byte, error) {
	plain, err := asn1.Marshal(part)
	if err != nil {
		return nil, err
	}
	plain = asn1tools.AddASNAppTag(plain, asnAppTag.EncAPRepPart)
	encrypted, err := crypto.GetEncryptedData(plain, sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	message, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: encrypted})
	if err != nil {
		return nil, err
	}
	return kerberos.Frame(kerberos.APReply, asn1tools.AddASNAppTag(message, asnAppTag.APREP)), nil
}

// Offer returns the token that offers no security layer. Kafka has none either.
func (c *Context) Offer() ([]byte, error) {
	return kerberos.Wrap(c.key, kerberos.FromAcceptor|c.keyFlag, uint64(c.sequence), []byte{kerberos.NoSecurityLayer, 0, 0, 0})
}

// Finish checks the client's answer to Offer. The authorization id in it is ignored, as in Kafka, because clients
// disagree on what to put there. The user always comes from the ticket.
func (c *Context) Finish(token []byte) error {
	choice, err := kerberos.Unwrap(c.key, kerberos.FromInitiator|c.keyFlag, token)
	if err == nil && (len(choice) < 4 || choice[0]&kerberos.NoSecurityLayer == 0) {
		return errors.New("the client demands a SASL security layer; use SASL_SSL to protect the traffic")
	}
	return err
}
