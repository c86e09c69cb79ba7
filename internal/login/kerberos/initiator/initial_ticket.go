package initiator

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
	"gregor/internal/login/lockout"
)

// maxKeysTried allows for a KDC that does not have the newest key yet. Each wrong key counts towards a lockout.
const maxKeysTried = 2

var errWrongKey = errors.New("wrong key")

// logIn gets a ticket-granting ticket with the keys of the keytab, unless the KDC has refused them a short time ago.
func (m *Mechanism) logIn(ctx context.Context, keys []kerberos.Key) (t *ticket, err error) {
	id, service := m.fingerprint(keys), grantingService(m.client.Realm, m.client.Realm)
	// Only a wrong key counts towards a lockout. An account that is unknown or locked already is tried again sooner.
	wrongKey := lockout.Login{Policy: lockout.Account, Credential: id}
	other := lockout.Login{Policy: lockout.Remote, Credential: id}
	err = m.guard.Try(ctx, wrongKey, func() (tried int, err error) {
		if err := m.guard.Check(other); err != nil {
			return 0, err
		}
		t, tried, err = m.tryKeys(ctx, service, keys)
		switch {
		case err == nil:
			m.guard.Accepted(other)
		case errors.Is(err, errWrongKey):
			return max(tried, 1), fmt.Errorf("the KDC has another key for %s than the keytab %s, whose newest is kvno %d; "+
				"install the current keytab, or export it again", m.client, m.login.Keytab, keys[0].Version)
		case errors.As(err, new(*refusal)):
			err = m.explain(err, m.client, service)
			m.guard.Refused(other, err)
		}
		return 0, err
	})
	if err != nil && err == ctx.Err() { // another login is still waiting for the KDC
		return nil, errNoKDCInTime
	}
	return t, err
}

// fingerprint changes with whatever may correct a refusal: the keys, the KDCs, or a keytab that is installed again.
func (m *Mechanism) fingerprint(keys []kerberos.Key) string {
	hash := sha256.New()
	fmt.Fprint(hash, keys, m.conf.KDCs(m.client.Realm))
	if !m.inline {
		if file, err := os.Stat(m.login.Keytab); err == nil {
			fmt.Fprint(hash, file.ModTime())
		}
	}
	return string(hash.Sum(nil))
}

// tryKeys is the exchange of RFC 4120, 3.1. It also returns with how many keys it has tried to pre-authenticate.
func (m *Mechanism) tryKeys(
	ctx context.Context, service kerberos.Principal, keys []kerberos.Key,
) (t *ticket, tried int, err error) {
	t, err = m.askInitial(ctx, service, keys, nil)
	demand := refusedWith(err, errorcode.KDC_ERR_PREAUTH_REQUIRED)
	if demand == nil {
		return t, 0, err
	}
	for _, key := range preauthKeys(demand, keys) {
		tried++
		if t, err = m.askInitial(ctx, service, keys, &key); !errors.Is(err, errWrongKey) {
			return t, tried, err
		}
	}
	return nil, tried, errWrongKey
}

// preauthKeys returns the newest keys of the first type that both the KDC and the keytab have.
func preauthKeys(demand *refusal, keys []kerberos.Key) []kerberos.Key {
	var offered types.ETypeInfo2
	if !kerberos.Succeeds(func() error {
		var methods types.PADataSequence
		err := methods.Unmarshal(demand.EData)
		for _, method := range methods {
			if method.PADataType == patype.PA_ETYPE_INFO2 {
				offered, err = method.GetETypeInfo2()
			}
		}
		return err
	}) || len(offered) == 0 {
		offered = types.ETypeInfo2{{EType: keys[0].KeyType}}
	}
	for _, offer := range offered {
		matching := slices.DeleteFunc(slices.Clone(keys), func(k kerberos.Key) bool { return k.KeyType != offer.EType })
		if len(matching) > 0 {
			return matching[:min(len(matching), maxKeysTried)]
		}
	}
	return nil
}

func (m *Mechanism) askInitial(
	ctx context.Context, service kerberos.Principal, keys []kerberos.Key, preauth *kerberos.Key,
) (t *ticket, err error) {
	request := messages.ASReq{KDCReqFields: m.newRequest(msgtype.KRB_AS_REQ, service)}
	request.ReqBody.CName, request.ReqBody.EType = clientName(m.client), keytabFirst(m.conf.EncTypes, keys)
	if preauth != nil {
		if request.PAData, err = encryptedTimestamp(preauth.EncryptionKey); err != nil {
			return nil, err
		}
	}
	raw, err := request.Marshal()
	if err == nil {
		raw, err = m.kdcs.ask(ctx, service.Realm, raw)
	}
	var reply messages.ASRep
	switch {
	case refusedWith(err, errorcode.KDC_ERR_PREAUTH_FAILED) != nil, refusedWith(err, errorcode.KRB_AP_ERR_BAD_INTEGRITY) != nil:
		return nil, errWrongKey
	case err != nil:
		return nil, err
	case !kerberos.Succeeds(func() error { return reply.Unmarshal(raw) }):
		return nil, errWrongReply
	case !slices.ContainsFunc(keys, func(k kerberos.Key) bool {
		return decrypt(reply.EncPart, k.EncryptionKey, keyusage.AS_REP_ENCPART, reply.DecryptedEncPart.Unmarshal)
	}):
		return nil, errWrongKey
	}
	if t, err = m.ticketIn(&reply.KDCRepFields, &request.ReqBody, m.client); err != nil {
		return nil, err
	}
	if !isGranting(t.service) || !t.service.EqualFold(service) {
		return nil, errWrongReply
	}
	return t, m.checkClock(reply.DecryptedEncPart.AuthTime)
}

// keytabFirst puts the types of the newest keys first, because the KDC encrypts its reply with the first that it has.
// The others are still good for the session key.
func keytabFirst(encTypes []int32, keys []kerberos.Key) []int32 {
	var first, others []int32
	for _, id := range encTypes {
		if slices.ContainsFunc(keys, func(k kerberos.Key) bool { return k.KeyType == id && k.Version == keys[0].Version }) {
			first = append(first, id)
		} else {
			others = append(others, id)
		}
	}
	return append(first, others...)
}

func encryptedTimestamp(key types.EncryptionKey) (types.PADataSequence, error) {
	plain, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(plain, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
	if err != nil {
		return nil, err
	}
	value, err := encrypted.Marshal()
	return types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: value}}, err
}
