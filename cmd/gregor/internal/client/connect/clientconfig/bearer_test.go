package clientconfig

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/youmark/pkcs8"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/login/oauthclient"
)

func TestBearer(t *testing.T) {
	token, err := oauthclient.UnsecuredToken(map[string]any{"sub": "app"}, time.Now(), time.Hour)
	clitest.Check(t, err)
	signer := clitest.NewIdentity(t, "app", nil)
	encrypted, err := pkcs8.MarshalPrivateKey(signer.Key, []byte("open"), nil)
	clitest.Check(t, err)
	signingKey := signingKeyFileKey + "=" + clitest.WriteFile(t, clitest.PEM("ENCRYPTED PRIVATE KEY", encrypted)) + "\n" +
		assertionPrefix + "private.key.passphrase="
	requests := make(chan string, 1)
	provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		assertion := cmp.Or(r.FormValue("assertion"), r.FormValue("client_assertion"))
		signed, err := jwt.Parse(assertion, func(*jwt.Token) (any, error) { return signer.Key.Public(), nil })
		if err == nil {
			assertion = fmt.Sprint(signed.Header["kid"], "/", signed.Claims.(jwt.MapClaims)["iss"])
		}
		requests <- strings.Join([]string{r.FormValue("grant_type"), id, secret, r.FormValue("scope"), assertion}, "|")
		if secret == "SECRET" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprintf(w, `{"access_token":%q}`, token)
	}))
	defer provider.Close()

	const module = "sasl.jaas.config=" + bearerPackage + "OAuthBearerLoginModule required "
	const handler = handlerKey + "=" + bearerPackage + "OAuthBearerLoginCallbackHandler\n"
	url := handler + endpointKey + "=" + provider.URL + "\n"
	trust := `ssl.truststore.location="` + clitest.WriteFile(t, clitest.PEM("CERTIFICATE", provider.Certificate().Raw)) + `" `
	trusted, sent := url+module+trust, "auth=Bearer "+token+"\x01"
	for _, tc := range []struct{ settings, want, request string }{
		{handler + module + ";\n" + endpointKey + "=file:" + clitest.WriteFile(t, "\ufeff"+token+"\r\n"), sent, ""},
		{trusted + `clientId=a clientSecret="b+" scope=c extension_pool=p;`, sent + "pool=p\x01", "client_credentials|a|b+|c|"},
		{trusted + "clientId=a;\n" + bearerPrefix + "client.credentials.client.secret=b+\n" + bearerPrefix + "header.urlencode=true",
			sent, "client_credentials|a|b%2B||"},
		{trusted + ";\n" + assertionFileKey + "=" + clitest.WriteFile(t, "a.b.c\n"), sent, "client_credentials||||a.b.c"},
		{trusted + ";\n" + retrieverKey + "=" + bearerPackage + "JwtBearerJwtRetriever\n" + assertionPrefix + "algorithm=ES256\n" +
			assertionPrefix + "claim.iss=me\n" + signingKey + "open\n" +
			templateFileKey + "=" + clitest.WriteFile(t, `{"header":{"kid":"k"}}`),
			sent, "urn:ietf:params:oauth:grant-type:jwt-bearer||||k/me"},
		{module + "unsecuredLoginStringClaim_sub=app unsecuredLoginExtension_a=b;", ".\x01a=b\x01", ""},

		{trusted + "clientId=a clientSecret=SECRET;", "401 Unauthorized", "client_credentials|a|SECRET||"},
		{url + module + "clientId=a clientSecret=SECRET;", "unknown authority", ""},
		{trusted + "clientId=a;", "are required", ""},
		{trusted + "ssl.engine.factory.class=A;", "never ignored", ""},
		{trusted + "extension_auth=SECRET;", "other than auth", ""},
		{strings.Replace(trusted, "https:", "http:", 1) + ";", "has no effect unless", ""},
		{trusted + ";\n" + retrieverKey + "=a.Custom", "cannot load", ""},
		{trusted + ";\n" + handlerKey + "=a.Custom", "cannot load", ""},
		{trusted + ";\n" + signingKeyFileKey + "=" + clitest.WriteFile(t, "SECRET"), "give PEM with one", ""},
		{trusted + ";\n" + signingKey + "SECRET", "passphrase: missing or wrong", ""},
		{handler + module + ";", "must have the form https://", ""},
		{module + ";", "no source of tokens", ""},
	} {
		got, request := firstMessage(t, withSASL+"sasl.mechanism=OAUTHBEARER\n"+tc.settings, ""), ""
		if len(requests) > 0 {
			request = <-requests
		}
		if !strings.Contains(got, tc.want) || strings.Contains(got, "SECRET") || request != tc.request {
			t.Errorf("%s\ngot %q after the request %q, want %q after %q", tc.settings, got, request, tc.want, tc.request)
		}
	}
}
