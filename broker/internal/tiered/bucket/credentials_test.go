package bucket

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
)

// clearEnvironment keeps the tests away from the credentials and the metadata services of the machine.
func clearEnvironment(t *testing.T) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
}

func wantCredentials(t *testing.T, source *credentials.Credentials, id any) {
	t.Helper()
	if v, err := source.GetWithContext(nil); v.AccessKeyID != fmt.Sprint(id) || v.SecretAccessKey != "s/e+c=" {
		t.Errorf("got %+v, %v; want the id %v", v, err, id)
	}
}

func TestCredentialsFromEnvironment(t *testing.T) {
	clearEnvironment(t)
	_, err := credentialsOf(config.Store{}, new(accessKeys))
	wantError(t, err, objectstore.ErrRejected)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s/e+c=\n")
	source, err := credentialsOf(config.Store{}, new(accessKeys))
	must(t, err)
	wantCredentials(t, source, "id")
}

func TestCredentialsFileRotates(t *testing.T) {
	clearEnvironment(t)
	path := filepath.Join(t.TempDir(), "credentials")
	store, keys := config.Store{CredentialsFile: path}, new(accessKeys)
	source, err := credentialsOf(store, keys)
	wantError(t, err, objectstore.ErrRejected)
	for id, text := range []string{
		"[default]\naws_access_key_id = 0\naws_secret_access_key = s/e+c=\n[other]\naws_access_key_id = wrong\n",
		"\ufeff[default] # note\r\naws_access_key_id=1\r\n#aws_access_key_id=old\r\naws_secret_access_key=s/e+c=",
		"export AWS_ACCESS_KEY_ID=2\nexport AWS_SECRET_ACCESS_KEY='s/e+c='\n",
		"rsm.config.storage.aws.access.key.id=3\naws.secret.access.key=s/e+c=\n",
	} {
		must(t, os.WriteFile(path, []byte(text), 0o600))
		must(t, keys.reload(store))
		wantCredentials(t, source, id)
	}
	must(t, os.Truncate(path, 0))
	wantError(t, keys.reload(store), objectstore.ErrRejected)
	wantCredentials(t, source, 3)
}

func TestInstanceCredentialsAreRenewed(t *testing.T) {
	clearEnvironment(t)
	var issued atomic.Int64
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut:
			fmt.Fprint(w, "session")
		case r.Header.Get(credentials.TokenRequestHeader) != "session":
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasSuffix(r.URL.Path, "/"):
			fmt.Fprint(w, "role")
		default:
			n := issued.Add(1)
			expires := time.Now().Add(time.Duration(n-1)*time.Hour - time.Minute) // the first have expired already
			fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"%d","SecretAccessKey":"s/e+c=","Expiration":%q}`,
				n, expires.Format(time.RFC3339))
		}
	}))
	defer mock.Close()
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", mock.URL)
	role := instanceRole("")
	if role.Endpoint != mock.URL {
		t.Fatalf("the endpoint is %q, not the mock", role.Endpoint)
	}
	source := credentials.New(role)
	for _, id := range []int{1, 2, 2} {
		wantCredentials(t, source, id)
	}
	issued.Store(0)
	keys := Keys("instance")
	for _, id := range []string{"1", "2", "2"} {
		if got, err := keys(); got.AccessKey != id {
			t.Errorf("a login gets the key %q, %v; want %s", got.AccessKey, err, id)
		}
	}
}

func TestWrongRoleIsNoOutage(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte("token"), 0o600))
	for _, c := range []struct {
		tokenFile, code string
		status          int
		refused         bool
	}{
		{"", "", http.StatusNotFound, true},
		{"", "", http.StatusOK, true}, // the machine's list of roles is empty
		{"", "", http.StatusServiceUnavailable, false},
		{token, "AccessDenied", http.StatusForbidden, true},
		{token, "Throttling", http.StatusBadRequest, false},
		{token + "-absent", "", http.StatusOK, true},
	} {
		mock := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			if c.status != http.StatusOK {
				fail(w, c.status, c.code)
			}
		}).Endpoint
		clearEnvironment(t)
		t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", c.tokenFile)
		t.Setenv("AWS_ENDPOINT_URL_STS", mock)
		t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", mock)
		if endpoint := instanceRole("").Endpoint; endpoint != mock {
			t.Fatalf("the endpoint is %q, not the mock", endpoint)
		}
		_, err := read(t, open(t, config.Store{Endpoint: mock, Bucket: "tier", Credentials: "instance"}), "a", 0, -1)
		if objectstore.IsOutage(err) == c.refused || !strings.Contains(fmt.Sprint(err), "role") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestTokenThatNeverComesNamesTheHopLimit(t *testing.T) {
	clearEnvironment(t)
	var toDrop atomic.Int32
	mock := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut && toDrop.Add(-1) >= 0:
			<-r.Context().Done()
		case r.Method == http.MethodPut:
			fmt.Fprint(w, "session")
		case r.Header.Get(credentials.TokenRequestHeader) == "":
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasSuffix(r.URL.Path, "/"):
			fmt.Fprint(w, "role")
		default:
			fmt.Fprint(w, `{"Code":"Success","AccessKeyId":"id","SecretAccessKey":"s/e+c="}`)
		}
	}).Endpoint
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", mock)
	role := instanceRole("")
	if role.Endpoint != mock {
		t.Fatalf("the endpoint is %q, not the mock", role.Endpoint)
	}
	source := credentials.New(checkedRole{role})
	toDrop.Store(tokenAttempts + 1)
	_, err := source.GetWithContext(nil)
	wantError(t, err, objectstore.ErrRefused) // a check fails
	// The service may be merely slow, so a broker has to start.
	if !objectstore.IsOutage(err) || !strings.Contains(fmt.Sprint(err), "hop limit") {
		t.Errorf("without any token: %v", err)
	}
	wantCredentials(t, source, "id") // one token that is late is no refusal
}
