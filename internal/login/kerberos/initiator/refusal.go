package initiator

import (
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"

	"gregor/internal/login/kerberos"
)

var errUnknownService = errors.New("the KDC does not know the principal")

// refusal is a KDC's error message. It is not signed.
type refusal messages.KRBError

func (r *refusal) Error() string {
	if r.EText == "" {
		return errorcode.Lookup(r.ErrorCode)
	}
	return fmt.Sprintf("%s, %.100q", errorcode.Lookup(r.ErrorCode), r.EText)
}

// refusalIn returns nil if a reply is not an error message.
func refusalIn(reply []byte) error {
	var message messages.KRBError
	if !kerberos.Succeeds(func() error { return message.Unmarshal(reply) }) {
		return nil
	}
	return (*refusal)(&message)
}

// refusedWith returns the refusal in err if it has the code, or else nil.
func refusedWith(err error, code int32) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok && r.ErrorCode == code {
		return r
	}
	return nil
}

// explain adds the names and the fix to a refusal, and leaves other errors as they are.
func (m *Mechanism) explain(err error, client, service kerberos.Principal) error {
	r, ok := errors.AsType[*refusal](err)
	if !ok {
		return err
	}
	if err := m.checkClock(r.STime); err != nil {
		return err
	}
	fix := "see the KDC's log"
	switch r.ErrorCode {
	case errorcode.KRB_AP_ERR_SKEW, errorcode.KRB_AP_ERR_TKT_NYV:
		return m.clockError(r.STime)
	case errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN, errorcode.KDC_ERR_WRONG_REALM:
		return fmt.Errorf("the KDC does not know the principal %s; correct it, or create it and export its keytab", client)
	case errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return fmt.Errorf("%w %s; connect to the host name in the broker's principal, and "+
			"check advertised.listeners, sasl.kerberos.service.name and [domain_realm] in krb5.conf",
			errUnknownService, service)
	case errorcode.KDC_ERR_CLIENT_REVOKED, errorcode.KDC_ERR_NAME_EXP:
		fix = "unlock or enable the account at the KDC"
	case errorcode.KDC_ERR_KEY_EXPIRED:
		fix = "export the keytab with new keys"
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		fix = "enable AES for both principals, and check permitted_enctypes in krb5.conf"
	case errorcode.KRB_AP_ERR_TKT_EXPIRED, errorcode.KDC_ERR_TGT_REVOKED:
		fix = "run kinit"
	}
	return fmt.Errorf("the KDC refuses %s a ticket for %s: %v; %s", client, service, r, fix)
}

func (m *Mechanism) checkClock(kdcTime time.Time) error {
	if m.now().Sub(kdcTime).Abs() > m.conf.ClockSkew {
		return m.clockError(kdcTime)
	}
	return nil
}

func (m *Mechanism) clockError(kdcTime time.Time) error {
	return fmt.Errorf("clock skew too great: the KDC's clock says %s and this machine's %s; synchronize them",
		stamp(kdcTime), stamp(m.now()))
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
