package link

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/tickettest"
	"gregor/internal/login/kerberos"
	"gregor/internal/login/lockout"
	"gregor/internal/protocol/mirrorapi"
)

func TestKerberosTakesNothingFromTheBroker(t *testing.T) {
	user, broker := tickettest.NewService("copy@"+tickettest.Realm, 300), tickettest.NewService(tickettest.Broker, 1)
	path := tickettest.Keytab(t, broker, user)
	t.Setenv("KRB5_KTNAME", path)
	t.Setenv("KRB5_CONFIG", os.DevNull)
	both, err := kerberos.ReadKeytab(path)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := both.Extract(both.Principals()[1])
	if err != nil || bytes.Contains(keys, broker.Key.KeyValue) {
		t.Fatalf("cannot extract only the user's keys: %v", err)
	}
	for _, tc := range []struct {
		principal string
		keytab    []byte
		want      string
	}{
		{"", nil, "needs a principal"},
		{broker.Principal, nil, "is empty"},
		{broker.Principal, []byte(path), "not a keytab"},
		{broker.Principal, keys, "has no key"},
		{user.Principal, keys, "none is known for the realm"},
	} {
		m, err := newKerberos(&mirrorapi.Kerberos{
			Principal: tc.principal, Keytab: tc.keytab, ServiceName: "kafka",
			Config: mirrorapi.KerberosConfig{EncTypes: kerberos.StrongEncTypes(), ClockSkewSeconds: 300},
		}, new(lockout.Guard))
		if err == nil {
			_, _, err = m.Authenticate(t.Context(), "localhost")
		}
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.principal, err, tc.want)
		}
	}
}
