package initiator

import (
	"testing"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
)

func apReply(key types.EncryptionKey, part messages.EncAPRepPart) []byte {
	plain := asn1tools.AddASNAppTag(must(asn1.Marshal(part)), asnAppTag.EncAPRepPart)
	reply := messages.APRep{MsgType: msgtype.KRB_AP_REP, EncPart: must(crypto.GetEncryptedData(plain, key, keyusage.AP_REP_ENCPART, 0))}
	return kerberos.Frame(kerberos.APReply, asn1tools.AddASNAppTag(must(asn1.Marshal(reply)), asnAppTag.APREP))
}

func TestBrokerMustProveItself(t *testing.T) {
	inRealm(t, func(r *realm) {
		earlier, s := must(r.begin("h")), must(r.begin("h"))
		part := messages.EncAPRepPart{CTime: s.proof.CTime, Cusec: s.proof.Cusec, Subkey: newKey()}
		offer := func(key types.EncryptionKey, layers byte) []byte {
			return must(kerberos.Wrap(key, kerberos.FromAcceptor|kerberos.AcceptorSubkey, 1, []byte{layers, 0, 0, 0}))
		}
		step := func(s *session, token []byte, want string) {
			r.Helper()
			done, _, err := s.Challenge(token)
			if r.want(err, want); done {
				r.Fatal("the login has ended early")
			}
		}
		step(s, nil, "mutual authentication with kafka/h@A failed")
		step(s, offer(s.key, 1), "not a GSSAPI token")
		step(s, apReply(newKey(), part), "not made with the ticket's key")
		step(earlier, apReply(r.sessionKey, part), "another login")
		step(s, apReply(r.sessionKey, part), "")
		step(s, offer(r.sessionKey, 1), "wrong checksum")
		step(s, offer(part.Subkey, 4), "demands a SASL security layer")
		done, answer, err := s.Challenge(offer(part.Subkey, 7))
		r.want(err, "")
		if choice := must(kerberos.Unwrap(part.Subkey, kerberos.AcceptorSubkey, answer)); !done || string(choice) != "\x01\x00\x00\x00" {
			r.Errorf("chose %x, done: %v", choice, done)
		}
	})
}
