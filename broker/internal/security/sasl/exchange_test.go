package sasl

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	scramclient "github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker/internal/security/sasl/scram"
)

// newFullSet has all mechanisms. The user "a,b=c" has the password "pä" for PLAIN and SCRAM.
func newFullSet(t testing.TB) *Set {
	s := newSet(t, enable+"PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER", plainLine+`"user_a,b=c"="pä" user_empty="";`)
	stored := map[string]string{}
	for _, m := range scram.Mechanisms() {
		c, _ := m.Derive("pä", scram.NewSalt(), scram.MinIterations)
		stored[m.String()] = c.Encode()
	}
	if err := s.Users().Set("a,b=c", stored); err != nil {
		t.Fatal(err)
	}
	return s
}

// play sends tokens and returns what the client gets to see.
func play(s *Set, mechanism string, tokens ...string) (seen []string) {
	exchange, _ := s.Listener("A").Begin(mechanism)
	for _, token := range tokens {
		if len(seen) > 0 { // the server's nonce
			nonce, _, _ := strings.Cut(seen[0], ",")
			token = strings.Replace(token, "NONCE", nonce, 1)
		}
		response, id, err := exchange.Step([]byte(token))
		if failure, ok := errors.AsType[*Error](err); ok {
			return append(seen, failure.Message)
		}
		if id != nil {
			return append(seen, "welcome "+id.Name)
		}
		seen = append(seen, string(response))
	}
	return seen
}

func TestSCRAM(t *testing.T) {
	s := newFullSet(t)
	for result, auth := range map[string]scramclient.Auth{
		"a,b=c":                          {User: "a,b=c", Pass: "pä"},
		reasonWrongPassword:              {User: "a,b=c", Pass: "SECRET"},
		reasonUnknownUser:                {User: "b", Pass: "pä"},
		reasonImpersonation:              {User: "a,b=c", Pass: "pä", Zid: "admin"},
		"delegation tokens are disabled": {User: "a,b=c", Pass: "pä", IsToken: true},
	} {
		want(t, login(t, s, auth.AsSha256Mechanism()), result)
		want(t, login(t, s, auth.AsSha512Mechanism()), result)
	}
}

func TestUnknownUserLooksLikeAWrongPassword(t *testing.T) {
	s := newFullSet(t)
	salt := regexp.MustCompile(`r=c\w{26},s=(\S+),i=4096 Authentication failed during`)
	var salts []string
	for _, user := range []string{"a=2Cb=3Dc", "nobody", "nobody"} {
		seen := fmt.Sprint(play(s, "SCRAM-SHA-256", "n,,n="+user+",r=c", "c=biws,NONCE,p="+strings.Repeat("A", 43)+"="))
		match := salt.FindStringSubmatch(seen)
		if match == nil {
			t.Fatalf("%s sees %s", user, seen)
		}
		salts = append(salts, match[1])
	}
	if salts[1] != salts[2] {
		t.Errorf("the salt of an unknown user changes: %v", salts)
	}
	want(t, play(s, "PLAIN", "\x00nobody\x00x")[0], play(s, "PLAIN", "\x00a,b=c\x00x")[0])
}

func TestMessages(t *testing.T) {
	s := newFullSet(t)
	for _, tc := range [][]string{
		{"welcome a,b=c", "PLAIN", "a,b=c\x00a,b=c\x00pä"},
		{"authorization id", "PLAIN", "admin\x00a,b=c\x00pä"},
		{"expected 3 tokens", "PLAIN", "\x00a,b=c\x00pä\x00"},
		{"password not specified", "PLAIN", "\x00empty\x00"},
		{"[Authentication failed", "SCRAM-SHA-256", "p=tls-unique,,n=a,r=c"},
		{"[Authentication failed", "SCRAM-SHA-256", "n,,n=a=b,r=c"},
		{"[Authentication failed", "SCRAM-SHA-256", "n,,n=a,r=" + strings.Repeat("c", maxSCRAMMessage)},
		{"4096 Authentication failed", "SCRAM-SHA-256", "n,,n=nobody,r=c", "c=biws,NONCE,p="},
		{"Invalid OAUTHBEARER", "OAUTHBEARER", "n,,\x01auth=Basic x\x01\x01"},
		{`[{"status":"invalid_token"} {"status":"invalid_token"}]`, "OAUTHBEARER", "n,,\x01auth=bearer x\x01a=b\x01\x01", "\x01"},
	} {
		want(t, fmt.Sprint(play(s, tc[1], tc[2:]...)), tc[0])
	}
}

func FuzzSteps(f *testing.F) {
	f.Add("n,a=nobody,n=nobody,r=c,tokenauth=true", "c=biws,NONCE,p=AAAA")
	f.Add("n,,\x01auth=Bearer e30.e30.\x01\x01", "\x01")
	f.Add("\x00a\x00b", "")
	s := newFullSet(f)
	f.Fuzz(func(t *testing.T, first, second string) {
		play(s, "OAUTHBEARER", first, second)
		for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-512"} {
			seen := play(s, mechanism, first, second)
			if strings.HasPrefix(seen[len(seen)-1], "welcome") && !strings.HasSuffix(first, "\x00pä") {
				t.Errorf("%s lets %q, %q in", mechanism, first, second)
			}
		}
	})
}

// If only an unknown user had the same salt both times, two logins would tell who exists.
func TestTokenDecoyDiffersFromUserDecoy(t *testing.T) {
	s := newFullSet(t)
	salt := func(message string) string { return strings.Split(play(s, "SCRAM-SHA-256", message)[0], ",")[1] }
	for _, user := range []string{"a=2Cb=3Dc", "nobody"} {
		if first := "n,,n=" + user + ",r=c"; salt(first) == salt(first+",tokenauth=true") {
			t.Errorf("%s has the same salt as a user and as a token", user)
		}
	}
}
