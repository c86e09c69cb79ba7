package initiator

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/login/kerberos"
)

// session is one login (RFC 4752): the ticket, the broker's proof, an empty token, the broker's offer of security
// layers, and the choice of none.
type session struct {
	ticket   *ticket
	proof    types.Authenticator
	accepted func()

	verified bool
	key      types.EncryptionKey // of the wrap tokens
	keyFlag  kerberos.WrapFlags
}

func (m *Mechanism) begin(t *ticket, accepted func()) (sasl.Session, []byte, error) {
	// The length of the channel bindings, no bindings, and the flags of the context (RFC 4121, 4.1.1).
	checksum := binary.LittleEndian.AppendUint32([]byte{0: 16, 19: 0},
		gssapi.ContextFlagMutual|gssapi.ContextFlagSequence|gssapi.ContextFlagInteg)
	proof := m.authenticator(t, types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: checksum})
	if err := proof.GenerateSeqNumberAndSubKey(t.key.KeyType, len(t.key.KeyValue)); err != nil {
		return nil, nil, err
	}
	proof.SeqNumber |= 1 // 0 would not be encoded
	message, err := t.present(proof, flags.APOptionMutualRequired)
	if err != nil {
		return nil, nil, err
	}
	return &session{ticket: t, proof: proof, accepted: accepted, key: proof.SubKey},
		kerberos.Frame(kerberos.APRequest, message), nil
}

// authenticator gives each of its results a microsecond of its own, because some replay caches compare nothing else.
// It still follows a clock that is set back.
func (m *Mechanism) authenticator(t *ticket, checksum types.Checksum) types.Authenticator {
	for {
		last := m.lastMicro.Load()
		micro := m.now().UnixMicro()
		if micro <= last && last-micro < time.Second.Microseconds() {
			micro = last + 1
		}
		if m.lastMicro.CompareAndSwap(last, micro) {
			return types.Authenticator{
				AVNO: iana.PVNO, CRealm: t.client.Realm, CName: clientName(t.client), Cksum: checksum,
				CTime: time.Unix(micro/1e6, 0).UTC(), Cusec: int(micro % 1e6),
			}
		}
	}
}

// present returns an AP-REQ.
func (t *ticket) present(proof types.Authenticator, options ...int) ([]byte, error) {
	request, err := messages.NewAPReq(t.sealed, t.key, proof)
	if err != nil {
		return nil, err
	}
	request.EncryptedAuthenticator.KVNO = 0 // the library copies the ticket's, but a session key has no version
	types.SetFlags(&request.APOptions, options)
	return request.Marshal()
}

// Challenge answers one token of the broker.
func (s *session) Challenge(token []byte) (done bool, answer []byte, err error) {
	if done = s.verified; done {
		answer, err = s.chooseLayer(token)
	} else {
		answer, err = []byte{}, s.verify(token)
	}
	if err != nil {
		return false, nil, fmt.Errorf("mutual authentication with %s failed: %w; check that the address leads to that broker",
			s.ticket.service, err)
	}
	return done, answer, nil
}

func (s *session) verify(token []byte) error {
	message, err := kerberos.Unframe(kerberos.APReply, token)
	if err != nil {
		return err
	}
	var reply messages.APRep
	var part messages.EncAPRepPart
	if !kerberos.Succeeds(func() error { return reply.Unmarshal(message) }) ||
		!decrypt(reply.EncPart, s.ticket.key, keyusage.AP_REP_ENCPART, part.Unmarshal) {
		return errors.New("the reply was not made with the ticket's key")
	}
	if !part.CTime.Equal(s.proof.CTime) || part.Cusec != s.proof.Cusec {
		return errors.New("the reply belongs to another login")
	}
	if len(part.Subkey.KeyValue) > 0 {
		if !kerberos.IsStrong(part.Subkey) {
			return errors.New("the broker's subkey is not an AES key")
		}
		s.key, s.keyFlag = part.Subkey, kerberos.AcceptorSubkey
	}
	s.verified = true
	s.accepted()
	return nil
}

func (s *session) chooseLayer(token []byte) ([]byte, error) {
	offer, err := kerberos.Unwrap(s.key, kerberos.FromAcceptor|s.keyFlag, token)
	if err != nil {
		return nil, err
	}
	if len(offer) != 4 || offer[0]&kerberos.NoSecurityLayer == 0 {
		return nil, errors.New("the server demands a SASL security layer, which Kafka does not have")
	}
	// Without an authorization id, the broker takes the ticket's client.
	return kerberos.Wrap(s.key, kerberos.FromInitiator|s.keyFlag, uint64(s.proof.SeqNumber),
		[]byte{kerberos.NoSecurityLayer, 0, 0, 0})
}
