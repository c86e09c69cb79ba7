package bucket

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
)

func fail(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

// failing returns a store whose server fails the requests that match.
func failing(t *testing.T, status int, code string, match func(*http.Request) bool) *Bucket {
	server := fakeS3(t)
	return open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		if match(r) {
			fail(w, status, code)
		} else {
			server(w, r)
		}
	}))
}

func TestUnauthorizedAndArchived(t *testing.T) {
	all := func(*http.Request) bool { return true }
	_, err := read(t, failing(t, http.StatusUnauthorized, "Unauthorized", all), "a", 0, -1)
	wantError(t, err, objectstore.ErrRejected)
	_, err = read(t, failing(t, http.StatusForbidden, "InvalidObjectState", all), "a", 0, -1)
	wantError(t, err, objectstore.ErrArchived)
}

func TestNoRightToAbortUploads(t *testing.T) {
	must(t, open(t, serve(t, fakeS3(t))).ProbeUploads(t.Context(), "1"))
	for method, parameter := range map[string]string{http.MethodDelete: "uploadId", http.MethodGet: "uploads"} {
		store := failing(t, http.StatusForbidden, "AccessDenied", func(r *http.Request) bool {
			return r.Method == method && r.URL.Query().Has(parameter)
		})
		wantError(t, store.ProbeUploads(t.Context(), "1"), objectstore.ErrRejected)
		must(t, store.Delete(t.Context(), objectstore.ProbeKey("1")))
	}
}

func TestServersWithoutConditionalWrites(t *testing.T) {
	for status, code := range map[int]string{501: "NotImplemented", 412: "PreconditionFailed"} {
		store := failing(t, status, code, func(r *http.Request) bool { return r.Header.Get("If-Match") != "" })
		must(t, store.Replace(t.Context(), "owner", nil, []byte("a")))
		must(t, store.Replace(t.Context(), "owner", []byte("a"), []byte("b")))
		wantError(t, store.Replace(t.Context(), "owner", []byte("a"), []byte("c")), objectstore.ErrChanged)
	}
}

func TestOnlyBulkObjectsGetTheStorageClass(t *testing.T) {
	server := fakeS3(t)
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if class := r.Header.Get("X-Amz-Storage-Class"); (class != "") != strings.HasSuffix(r.URL.Path, ".log") {
			t.Errorf("%s has the class %q", r.URL.Path, class)
		}
		server(w, r)
	})
	c.StorageClass = "STANDARD_IA"
	for _, key := range []string{"t/0/a.log", "t/0/a.rsm-manifest", "gregor-backup/1.part"} {
		must(t, objectstore.PutBytes(t.Context(), open(t, c), key, content(1)))
	}
}

// recorder is a transport without a network. It keeps the last request.
type recorder struct{ last *http.Request }

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.last = request
	w := httptest.NewRecorder()
	w.WriteHeader(http.StatusNoContent)
	return w.Result(), nil
}

func TestAWSHosts(t *testing.T) {
	for _, c := range []struct{ endpoint, region, want string }{
		{"", "eu-west-1", "s3.dualstack.eu-west-1.amazonaws.com"},
		{"", "xx-new-1", "s3.dualstack.xx-new-1.amazonaws.com"},
		{"https://s3.eu-west-1.amazonaws.com", "eu-west-1", "s3.eu-west-1.amazonaws.com"},
		{"https://s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1", "s3.dualstack.eu-west-1.amazonaws.com"},
		{"https://s3.xx-new-1.amazonaws.com", "xx-new-1", "s3.xx-new-1.amazonaws.com"},
		{"https://s3.cn-new-1.amazonaws.com.cn", "cn-new-1", "s3.cn-new-1.amazonaws.com.cn"},
	} {
		synctest.Test(t, func(t *testing.T) { // the time is part of a signature
			var sent recorder
			keys := credentials.NewStaticV4("id", "secret", "")
			client, err := newClient(config.Store{Endpoint: c.endpoint, Region: c.region}, keys, &sent)
			must(t, err)
			must(t, client.RemoveObject(t.Context(), "tier", "a", minio.RemoveObjectOptions{}))
			signed := signer.SignV4(*sent.last.Clone(t.Context()), "id", "secret", "", c.region)
			signature := sent.last.Header.Get("Authorization")
			if sent.last.URL.Host != "tier."+c.want || signature != signed.Header.Get("Authorization") {
				t.Errorf("%+v: the request is for %s, with %s", c, sent.last.URL.Host, signature)
			}
		})
	}
}

func TestDeleteAll(t *testing.T) {
	for _, lacking := range []string{http.MethodDelete, http.MethodPost} {
		store := failing(t, http.StatusNotImplemented, "NotImplemented", func(r *http.Request) bool { return r.Method == lacking })
		for _, key := range []string{"a", "b", "c"} {
			must(t, objectstore.PutBytes(t.Context(), store, key, content(1)))
		}
		must(t, objectstore.DeleteAll(t.Context(), store, []string{"a", "c", "d"}))
		wantKeys(t, store, "", "b")
	}
}
