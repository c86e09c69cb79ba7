package initiator

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
	"gregor/internal/login/kerberos/krb5conf"
)

const testConf = `[libdefaults]
default_realm = A
dns_lookup_kdc = false
[domain_realm]
.b.test = B
[realms]
A = {
 kdc = first.test
 kdc = second.test
}
B = {
 kdc = second.test
}
`

// realm plays all KDCs over pipes. It demands pre-authentication. Its tickets last for an hour, and all have one key.
type realm struct {
	*testing.T
	m               *Mechanism
	keytab          string
	key, sessionKey types.EncryptionKey
	down            bool
	hung            []string
	refuse          int32
	edit            func(*messages.EncKDCRepPart)
	dials           atomic.Int32
	wrongKeys       atomic.Int32
	onlyHost        string // if it is set, no other has a principal
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newKey() types.EncryptionKey {
	return types.EncryptionKey{KeyType: etypeID.AES128_CTS_HMAC_SHA1_96, KeyValue: []byte(rand.Text()[:16])}
}

func newRealm(t *testing.T) *realm {
	r := &realm{T: t, keytab: filepath.Join(t.TempDir(), "alice.keytab"), key: newKey(), sessionKey: newKey()}
	r.writeKeytab(r.key)
	r.want(r.configure(kerberos.Login{UseKeytab: true, Keytab: r.keytab, Principal: "alice"}), "")
	return r
}

func (r *realm) configure(login kerberos.Login) (err error) {
	login.ServiceName = "kafka"
	conf := must(krb5conf.Load(r.file([]byte(testConf)), func(string) string { return "" }))
	if r.m, err = New(login, conf); err == nil {
		r.m.kdcs.dial, r.m.dns = r.dial, records{}
	}
	return err
}

func (r *realm) file(content []byte) string {
	path := filepath.Join(r.TempDir(), "file")
	r.want(os.WriteFile(path, content, 0o600), "")
	return path
}

func (r *realm) writeKeytab(versions ...types.EncryptionKey) {
	k := keytab.New()
	for i, key := range versions {
		r.want(k.AddEntry("alice", "A", "", time.Now(), uint8(i+1), key.KeyType), "")
		k.Entries[i].Key = key
	}
	r.want(os.WriteFile(r.keytab, must(k.Marshal()), 0o600), "")
}

// want requires an error with the text, or none if the text is empty.
func (r *realm) want(err error, text string) {
	r.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		r.Fatalf("got %v, want %q", err, text)
	}
}

// begin starts a login that may take a second.
func (r *realm) begin(host string) (*session, error) {
	ctx, cancel := context.WithTimeout(r.Context(), time.Second)
	defer cancel()
	s, _, err := r.m.Authenticate(ctx, host+":9092")
	if err != nil {
		return nil, err
	}
	return s.(*session), ctx.Err()
}

// accepted returns the ticket of a login that the broker accepts.
func (r *realm) accepted(host string) *ticket {
	r.Helper()
	s, err := r.begin(host)
	r.want(err, "")
	r.want(s.verify(apReply(r.sessionKey, messages.EncAPRepPart{CTime: s.proof.CTime, Cusec: s.proof.Cusec})), "")
	return s.ticket
}

func (r *realm) dial(_ context.Context, _, address string) (net.Conn, error) {
	if r.dials.Add(1); r.down {
		return nil, syscall.ECONNREFUSED
	}
	client, server := net.Pipe()
	if !slices.Contains(r.hung, address) {
		go func() {
			var size uint32
			if binary.Read(server, binary.BigEndian, &size) == nil {
				reply := r.answer(must(io.ReadAll(io.LimitReader(server, int64(size)))))
				_, _ = server.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(reply))), reply...))
			}
		}()
	}
	return client, nil
}

func (r *realm) answer(request []byte) []byte {
	var as messages.ASReq
	var tgs messages.TGSReq
	var timestamp types.EncryptedData
	code := r.refuse
	switch {
	case code != 0:
	case tgs.Unmarshal(request) == nil:
		if r.onlyHost != "" && tgs.ReqBody.SName.NameString[1] != r.onlyHost {
			code = errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN
			break
		}
		var ap messages.APReq
		if err := errors.Join(ap.Unmarshal(tgs.PAData[0].PADataValue), ap.DecryptAuthenticator(r.sessionKey)); err != nil ||
			ap.Authenticator.CRealm != "A" || ap.Ticket.SName.NameString[1] != tgs.ReqBody.Realm {
			r.Errorf("wrong ticket %v for the realm %s (%v)", ap.Ticket.SName, tgs.ReqBody.Realm, err)
		}
		reply := messages.TGSRep{KDCRepFields: r.issue(tgs.KDCReqFields, r.sessionKey, keyusage.TGS_REP_ENCPART_SESSION_KEY)}
		return must(reply.Marshal())
	case as.Unmarshal(request) != nil || len(as.PAData) == 0:
		code = errorcode.KDC_ERR_PREAUTH_REQUIRED
	case timestamp.Unmarshal(as.PAData[0].PADataValue) != nil ||
		!decrypt(timestamp, r.key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, new(types.PAEncTSEnc).Unmarshal):
		r.wrongKeys.Add(1)
		code = errorcode.KDC_ERR_PREAUTH_FAILED
	default:
		return must((&messages.ASRep{KDCRepFields: r.issue(as.KDCReqFields, r.key, keyusage.AS_REP_ENCPART)}).Marshal())
	}
	return must(new(messages.NewKRBError(types.PrincipalName{}, "A", code, "")).Marshal())
}

func (r *realm) issue(request messages.KDCReqFields, key types.EncryptionKey, usage uint32) messages.KDCRepFields {
	now, body := time.Now().UTC(), request.ReqBody
	part := messages.EncKDCRepPart{
		Key: r.sessionKey, Nonce: body.Nonce, AuthTime: now, EndTime: now.Add(time.Hour), SRealm: body.Realm, SName: body.SName,
	}
	if r.edit != nil {
		r.edit(&part)
	}
	return messages.KDCRepFields{
		MsgType: request.MsgType + 1, CRealm: "A", CName: types.NewPrincipalName(1, "alice"),
		Ticket:  messages.Ticket{Realm: part.SRealm, SName: part.SName},
		EncPart: must(crypto.GetEncryptedData(must(part.Marshal()), key, usage, 0)),
	}
}

// records is a DNS that maps names to addresses, and addresses to names.
type records map[string][]string

func (r records) LookupHost(_ context.Context, host string) ([]string, error) { return r[host], nil }
func (r records) LookupAddr(_ context.Context, ip string) ([]string, error)   { return r[ip], nil }
