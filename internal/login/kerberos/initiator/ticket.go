package initiator

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
)

const (
	wantedLifetime = 24 * time.Hour // the KDC shortens it to what it allows
	grantingName   = "krbtgt"
)

var errWrongReply = errors.New("the KDC's reply is malformed or does not match the request; check the kdc lines of krb5.conf")

// ticket is a ticket with its session key. It never changes.
type ticket struct {
	client, service kerberos.Principal
	sealed          messages.Ticket
	key             types.EncryptionKey
	end             time.Time
}

func (t *ticket) validAt(now time.Time) bool { return now.Before(t.end) }

// grantingService is the name under which the realm issuer knows the KDCs of a realm.
func grantingService(realm, issuer string) kerberos.Principal {
	return kerberos.Principal{Components: []string{grantingName, realm}, Realm: issuer}
}

func isGranting(p kerberos.Principal) bool {
	return len(p.Components) == 2 && p.Components[0] == grantingName
}

func principalOf(name types.PrincipalName, realm string) kerberos.Principal {
	return kerberos.Principal{Components: name.NameString, Realm: realm}
}

func clientName(p kerberos.Principal) types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: p.Components}
}

func (m *Mechanism) permits(key types.EncryptionKey) bool {
	return kerberos.IsStrong(key) && slices.Contains(m.conf.EncTypes, key.KeyType)
}

func (m *Mechanism) newRequest(messageType int, service kerberos.Principal) messages.KDCReqFields {
	name := types.PrincipalName{NameType: nametype.KRB_NT_SRV_HST, NameString: service.Components}
	if isGranting(service) {
		name.NameType = nametype.KRB_NT_SRV_INST
	}
	var nonce [4]byte
	rand.Read(nonce[:])
	return messages.KDCReqFields{PVNO: iana.PVNO, MsgType: messageType, ReqBody: messages.KDCReqBody{
		KDCOptions: types.NewKrbFlags(), Realm: service.Realm, SName: name, Till: m.now().UTC().Add(wantedLifetime),
		Nonce: int(binary.BigEndian.Uint32(nonce[:]) >> 1), EType: m.conf.EncTypes,
	}}
}

// decrypt reports whether data was encrypted with the key and is a well-formed message.
func decrypt(data types.EncryptedData, key types.EncryptionKey, usage uint32, unmarshal func([]byte) error) bool {
	return data.EType == key.KeyType && kerberos.Succeeds(func() error {
		plain, err := crypto.DecryptEncPart(data, key, usage)
		if err != nil {
			return err
		}
		return unmarshal(plain)
	})
}

// ticketIn checks a decrypted reply against its request. The caller checks which service the ticket is for.
func (m *Mechanism) ticketIn(reply *messages.KDCRepFields, asked *messages.KDCReqBody, client kerberos.Principal) (*ticket, error) {
	part := &reply.DecryptedEncPart
	t := &ticket{
		client: principalOf(reply.CName, reply.CRealm), service: principalOf(part.SName, part.SRealm),
		sealed: reply.Ticket, key: part.Key, end: part.EndTime,
	}
	if part.Nonce != asked.Nonce || !t.client.EqualFold(client) ||
		!t.service.EqualFold(principalOf(t.sealed.SName, asked.Realm)) {
		return nil, errWrongReply
	}
	if !m.permits(t.key) {
		return nil, fmt.Errorf("the KDC has chosen %s for %s, which is not permitted; enable AES for that principal",
			kerberos.EncTypeName(t.key.KeyType), t.service)
	}
	return t, nil
}
